"""Cases about `mycel job`."""
