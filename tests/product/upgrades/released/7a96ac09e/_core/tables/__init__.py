"""What the generated models and the message key build on."""
