"""Forms, gzip members, and numbers in a key."""

import gzip
from dataclasses import dataclass
from decimal import Decimal

import pytest
from werkzeug.test import encode_multipart

from inboxgen.runtime.decoding.bodies import ByMediaType
from inboxgen.runtime.decoding.delivery import Delivery
from inboxgen.runtime.decoding.errors import TooLarge, Undecodable
from inboxgen.runtime.decoding.field_types import as_bool, as_bytes, as_int
from inboxgen.runtime.decoding.item_bodies import SeparateItems
from inboxgen.runtime.decoding.items import Format
from inboxgen.runtime.decoding.keys import key_string
from inboxgen.runtime.decoding.lists import Each
from inboxgen.runtime.decoding.own_classes import OwnClasses
from tests.runtime.decoding.support import KAFKA, Package

SPEC = KAFKA + """
key: {event_id: string(50)}
producer: {key: {event_id: body.id}}
messages:
  Mail:
    code: int?
    note: string?
    extra: json?
    tags: {type: [string], optional: true}
    city: {type: "string?", from: address.city}
    file: bytes?
consumers: {ledger: {handles: Mail}}
"""
PARSER = ByMediaType(max_decompressed_bytes=10**6)
FORMAT = Format(parser=PARSER, parse_float=Decimal, body_name="body")
FORM = {"content-type": "application/x-www-form-urlencoded"}
MULTIPART = {"content-type": 'Multipart/Form-Data; charset=utf-8; Boundary="a B"'}
END = b"--a B--\r\n"


def part(name, content, parameters=""):
    return f'--a B\r\nContent-Disposition: form-data; {parameters}name="{name}"\r\n\r\n'.encode() + content + b"\r\n"


def body_of(body, headers=None):
    return FORMAT.item_of(Delivery(body, headers or {})).body()


@pytest.mark.parametrize(
    ("sent", "stored"),
    [
        ("1770000000.908181", "1770000000.908181"),
        ("1.770000000908181E9", "1770000000.908181"),
        ("0.00000010", "0.0000001"),
        ("1770000000.000000", "1770000000"),
        ("1.50", "1.5"),
        ('"1.50"', "1.50"),
        ("-0.0", "0"),
        ("9007199254740991.0", "9007199254740991"),
        ("9007199254740993", "9007199254740993"),
        ("7", "7"),
        ('"1e3"', "1e3"),
    ],
)
def test_number_in_a_string_key_has_one_exact_spelling(sent, stored):
    package = Package(SPEC)
    assert package.decoding.key_of(package.delivery(f'{{"id": {sent}}}'.encode())).event_id == stored


@pytest.mark.parametrize(
    "sent", [b"1.2345e18", b"1e999999999", b"1e-999999999", b"9007199254740992.0", b"-9007199254740992.0"]
)
def test_rounded_or_endless_number_is_no_key(sent):
    with pytest.raises(Undecodable, match="body is not a valid string"):
        key_string(body_of(sent))


@pytest.mark.parametrize("headers", [FORM, MULTIPART])
def test_empty_form_value_is_missing_unless_the_type_has_an_empty_value(headers):
    package = Package(SPEC)
    names = ("code", "note", "extra", "tags", "address", "file")
    urlencoded = "".join(f"{name}=&" for name in names).encode()
    body = urlencoded if headers is FORM else b"".join(part(name, b"") for name in names) + END
    message = package.decoding.read_mail(package.delivery(body, headers))
    assert message == package.messages.Mail(code=None, note="", extra="", tags=None, city=None, file=b"")


@pytest.mark.parametrize(("body", "headers"), [({"code": ""}, {}), (b"code=x", FORM)])
def test_other_invalid_values_are_not_missing(body, headers):
    assert Package(SPEC).error("read_mail", body, headers).path == "body.code"


def test_empty_form_value_in_a_dataclass():
    @dataclass
    class Status:
        code: int | None
        note: str | None
        count: int | float = 0

    build = OwnClasses(as_int, as_bool).build
    assert build(body_of(b"code=&note=", FORM), Status) == Status(None, "")
    with pytest.raises(Undecodable, match=r"body\.count is not a valid"):
        build(body_of(b"code=&note=&count=", FORM), Status)


def test_multipart_form():
    package = Package(SPEC)
    parts = [
        b"A preamble.\r\n",
        part("id", b"m1"),
        part("code", b"550"),
        part("note", "é\r\n\r\n--a\r\n".encode()),
        part("tags", b"a"),
        b"--a B\r\nContent-Type: text/plain\r\ncontent-disposition: form-data;\r\n name=tags\r\n\r\nb\r\n",
        part("address", b'{"city": "Oslo"}'),
        part("file", b"abcd", 'filename="x; name=id"; '),
        part("unread", b"\xe9"),
    ]
    delivery = package.delivery(b"".join(parts) + END, MULTIPART)
    assert package.decoding.key_of(delivery).event_id == "m1"
    assert package.decoding.read_mail(delivery) == package.messages.Mail(
        code=550, note="é\r\n\r\n--a\r\n", extra=None, tags=["a", "b"], city="Oslo", file=b"abcd"
    )


def encoded_by_werkzeug(fields):
    boundary, body = encode_multipart(fields)
    return body, f'multipart/form-data; boundary="{boundary}"'


def encoded_by_httpx(fields):
    files = {name: (None, text) for name, text in fields.items()}
    request = pytest.importorskip("httpx").Request("POST", "/", files=files)
    return request.read(), request.headers["content-type"]


def encoded_by_urllib3(fields):
    return pytest.importorskip("urllib3").encode_multipart_formdata(fields)


@pytest.mark.parametrize("encode", [encoded_by_werkzeug, encoded_by_httpx, encoded_by_urllib3])
@pytest.mark.tier("slow")
def test_empty_fields_as_libraries_encode_them(encode):
    fields = {"first": "", "id": "1", "line": "\r\n", "note": ""}
    body, content_type = encode(fields)
    assert body_of(body, {"content-type": content_type}).fields() == fields


def test_whole_multipart_body_can_be_read_as_bytes():
    body = part("id", b"m1") + END
    assert as_bytes(body_of(body, MULTIPART)) == body


def test_items_of_a_multipart_form_keep_a_file_that_they_read():
    batches = SeparateItems(
        parser=PARSER, each=Each(("events",), 10), max_copied_bytes=100, outer_paths={0: [("file",)]}
    )
    body = part("events", b"[1, 2]") + part("file", b"\xff", 'filename="x"; ') + END
    items = batches.items_of(Delivery(body, MULTIPART))
    assert [(item.body().raw, as_bytes(item.enclosing(0).at("file"))) for item in items] == [(1, b"\xff"), (2, b"\xff")]


INVALID_FORMS = {
    "not in UTF-8. Change the sender's encoding": (b"name=Ren%E9", FORM),
    "a field has no `=`": (b'{"id": 1', FORM),
    "a form of more than 10000 fields": (b"a=1&" * 10_000 + b"a=1", FORM),
    "more than 10000 fields": (part("a", b"") * 10_001 + END, MULTIPART),
    "no valid boundary": (part("a", b"") + END, {"content-type": "multipart/form-data"}),
    "lacks the closing boundary": (part("a", b"cut off"), MULTIPART),
    "a part has no name": (b"--a B\r\n\r\nx\r\n" + END, MULTIPART),
    "headers do not end within": (part("a" * 20_000, b"") + END, MULTIPART),
}


@pytest.mark.parametrize("problem", INVALID_FORMS)
def test_invalid_form(problem):
    with pytest.raises(Undecodable, match=problem):
        body_of(*INVALID_FORMS[problem]).fields()


def test_forms_at_the_limit():
    assert len(body_of(b"&".join([b"a=1"] * 10_000), FORM).at("a").raw) == 10_000
    assert len(body_of(part("a", b"1") * 10_000 + END, MULTIPART).at("a").raw) == 10_000


def test_gzip_members_are_joined_up_to_a_limit():
    text = "".join(map(str, range(30_000)))
    empty = gzip.compress(b"")
    members = gzip.compress(b'["') + b"\0\0" + gzip.compress(f'{text}"]'.encode()) + empty * 9_998
    assert body_of(members + b"\0").raw == [text]
    with pytest.raises(TooLarge, match="more than 10000 gzip members"):
        body_of(members + empty)


@pytest.mark.parametrize(
    "damage", [lambda data: data[:-1], lambda data: data[:-1] + b"\1", lambda data: data + b"junk"]
)
def test_damaged_gzip(damage):
    with pytest.raises(Undecodable, match="not valid gzip"):
        body_of(damage(gzip.compress(b"{}")))
