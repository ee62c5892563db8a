"""Cases about public meshes: their stewards, guests and runs."""
