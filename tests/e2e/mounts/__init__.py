"""Cases about the mounted folders of jobs."""
