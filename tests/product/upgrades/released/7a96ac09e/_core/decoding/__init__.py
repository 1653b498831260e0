"""Decodes a delivery into keys and messages. Nothing here does any I/O.

A `Format` splits a `Delivery` into `Item`s, one for each message. An item gives the
`Value` at which each path of the spec starts, and `field_types` converts those values.
The generated `decoding` module joins these parts in a `Decoder` for the layers above.
"""
