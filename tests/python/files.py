"""Files for the tests."""
import pathlib


def write(path, text="", mode=0o644):
    path = pathlib.Path(path).expanduser()
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)
    return path


def read_tree(top):
    """The text of each file below a folder, by its relative path."""
    return {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if path.is_file()}
