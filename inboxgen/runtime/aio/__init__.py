"""The code that differs between `api: sync` and `api: async`."""
