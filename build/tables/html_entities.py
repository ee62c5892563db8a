#!/usr/bin/env python3
"""Prints HTML's named character references, from Python's standard library.

    build/tables/html_entities.py > llm/tools/data/page_entities.inc
"""
import html.entities
import textwrap

entries = [f"&{name}{','.join(f'{ord(letter):x}' for letter in text)}"
           for name, text in sorted(html.entities.html5.items()) if name.endswith(";")]
print("// Made by build/tables/html_entities.py. Each name is followed by its code points, in hex and with commas.")
print("static const char entities[] =")
print("\n".join(f'    "{line}"' for line in textwrap.wrap("".join(entries), 113)) + ";")
