"""Writes the page that checks records in a browser: page.html with audit.c in it, compiled to WebAssembly.

    python3 -m venv wasm && wasm/bin/pip install ziglang
    wasm/bin/python llm/audit/page.py audit.html
"""

import base64
import subprocess
import sys
import tempfile
from pathlib import Path


def main() -> None:
    """Compiles, and fills the program into its place."""
    if len(sys.argv) != 2:
        sys.exit("usage: python3 llm/audit/page.py PAGE.html")
    here = Path(__file__).resolve().parent
    place = '<script id="program" type="application/wasm-base64">'
    with tempfile.TemporaryDirectory() as folder:
        program = Path(folder) / "audit.wasm"
        words = ["-target", "wasm32-wasi", "-O3", "-msimd128", "-s", str(here / "audit.c"), "-o", str(program)]
        subprocess.run([sys.executable, "-m", "ziglang", "cc", *words], check=True)
        text = base64.b64encode(program.read_bytes()).decode()
    page = (here / "page.html").read_text(encoding="utf-8")
    Path(sys.argv[1]).write_text(page.replace(place, place + text), encoding="utf-8")


if __name__ == "__main__":
    main()
