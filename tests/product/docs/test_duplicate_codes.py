"""Keep the manual's table of duplicate codes current."""

from tests.product.docs import duplicate_codes
from tests.support.golden import Golden
from tests.support.pages import DOCS


def test_the_table_is_current(golden):
    Golden(golden.update, root=DOCS).check_file(duplicate_codes.PAGE, duplicate_codes.render())
