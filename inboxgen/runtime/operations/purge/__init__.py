"""Selects and deletes expired markers, one page of the primary key at a time."""

# `replay --accept-payload` writes its marker under the start of the consumer's name,
# a space and a 32-digit hash.
ACCEPTED_PREFIX_LENGTH = 160
ACCEPTED_SUFFIX_PATTERN = " " + "_" * 32
