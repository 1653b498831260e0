"""What a delivery with the runtime checks beyond the core's guards."""
