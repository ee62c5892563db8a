#!/usr/bin/env python3
"""Chat templates of our own, one for each thing that llm/model/jinja knows, with what Python's jinja2 makes of them when it is
set up as transformers does: tests/golden/templates.json, which tests/unit/llm/model/jinja.c reads.

    tests/golden/templates.py          writes the file (needs jinja2 3.1); commit only a difference you understand
"""
import datetime
import json
import pathlib
import traceback
from typing import Any

import jinja2
import jinja2.ext
from jinja2 import nodes
from jinja2.parser import Parser
from jinja2.sandbox import ImmutableSandboxedEnvironment

OUT = pathlib.Path(__file__).with_suffix(".json")
NOW = datetime.datetime(2026, 9, 21, 14, 13, 20, tzinfo=datetime.UTC)

TOOL = {"type": "function", "function": {
    "name": "weather", "description": "What <it> \"does\" & 'will' do", "parameters": {
        "type": "object", "properties": {"city": {"type": "string"}, "days": {"type": "integer", "enum": [1, 2.5, None, True]}},
        "required": ["city"]}}}
MESSAGES = [
    {"role": "system", "content": " Be brief.\n"},
    {"role": "user", "content": "Wie wird's in Köln? 😀"},
    {"role": "assistant", "content": None, "reasoning_content": "I'd ask.", "tool_calls": [
        {"id": "c1", "type": "function", "function": {"name": "weather", "arguments": {"city": "Köln", "days": 2}}}]},
    {"role": "tool", "tool_call_id": "c1", "content": "{\"t\": 3.50}"},
    {"role": "assistant", "content": "Cold."},
]
VALUES: dict[str, Any] = {
    "messages": MESSAGES, "tools": [TOOL], "documents": None, "add_generation_prompt": True, "bos_token": "<s>",
    "n": 7, "x": 2.5, "t": "  a-b_c é\n", "l": [3, 1, 2], "d": {"b": 1, "A": [], "c": {"x": "y"}}, "e": "", "none_": None,
    "words": ["pear", "Apple", "fig", "apple"], "people": [{"name": "Zoe", "age": 3}, {"name": "adam", "age": 30}, {"name": "Bo"}],
}

# By name: a template, whose values are VALUES.
CASES = {
    # ---- marks and white space ----
    "marks": "a\n  {% if true %}\n  b\n  {% endif %}\nc {# no #} d\n  {# whole line #}\ne\n",
    "minus": "a \n {%- if true -%}  \n b \n {%- endif -%} \n c {{- 1 -}} d {#- x -#} e",
    "plus": "a\n  {%+ if true +%}\n  b\n  {%+ endif +%}\nc",
    "last line": "a\n\n",
    "returns": "a\r\nb\rc{% if true %}\r\nd{% endif %}\r\n",
    "line starts": "{% if true %}\n   {% if true %}\nx{% endif %}{% endif %}\n   {{ 1 }}\n",
    "raw": "a\n {% raw %}{{ x }} {% if %}{% endraw %}\nb{%- raw -%}  {#{% endraw -%}  c",
    "brackets": "{{ {'a': {'b': 1}}['a']['b'] }}{{ {'a': {}} }}",
    "signs": "{{ '}}' ~ \"%}\" }}{% set a = '%}' %}{{ a }}",
    # ---- values ----
    "texts": r"{{ 'a\n\t\\\'\"\x41\u00e9\101' 'b' }}{{ " + '"\\d\\q"' + " }}",
    "numbers": "{{ 1_000 }} {{ 1.5e3 }} {{ 1e-7 }} {{ 1e16 }} {{ 123456789012345.0 }} {{ 0.1 + 0.2 }} {{ -3 }} {{ +x }} {{ 2.0 }}",
    "python": "{{ [1, 'a', \"it's\", none, true, 2.0, {'k': (1,), 'q\"': 'é\n'}] }}{{ d }}{{ () }}{{ (1, 2) }}",
    "undefined": "[{{ nothing }}]{{ nothing is defined }}{{ nothing | default('x') }}{{ d.q | default('y') }}{{ nothing == none }}"
                 "{% for i in nothing %}x{% endfor %}{{ 'a' in nothing }}{{ nothing | length }}{{ 1 if false }}",
    "default": "{{ e | default('x') }}|{{ e | default('x', true) }}|{{ none_ | default('x') }}|{{ none_ | d('x', boolean=true) }}",
    # ---- operators ----
    "sums": "{{ 7 // 2 }} {{ -7 // 2 }} {{ -7 % 3 }} {{ 7 / 2 }} {{ 2 ** 10 }} {{ 2 ** -1 }} {{ 7.5 // 2 }} {{ -7.5 % 2 }} "
            "{{ 1 + 2 * 3 - 4 }} {{ (1 + 2) * 3 }} {{ true + 1 }}",
    "joins": "{{ 1 ~ 'a' ~ none ~ true ~ nothing ~ 1.0 }}{{ 'a' + 'b' }}{{ [1] + [2] }}{{ 'ab' * 2 }}{{ 2 * [0] }}",
    "percent": "{{ '%s is %d, %.2f and %r %%' % ('a', 3, 1.005, 'b') }}{{ '%03d|%5.1f' | format(7, 2.25) }}",
    "compares": "{{ 1 < 2 < 3 }}{{ 1 < 3 < 2 }}{{ 'a' < 'b' }}{{ 1 == 1.0 }}{{ 1 == true }}{{ '1' == 1 }}{{ [1, 2] == [1, 2] }}"
                "{{ {'a': 1, 'b': 2} == {'b': 2, 'a': 1} }}{{ [1, 2] < [1, 3] }}{{ 2 >= 2 }}{{ 1 != 2 }}",
    "within": "{{ 'b' in 'abc' }}{{ 1 in l }}{{ 9 not in l }}{{ 'A' in d }}{{ 'x' not in 'abc' }}{{ not 'x' in 'abc' }}",
    "and or": "{{ 0 or 'a' }}{{ 'a' and 'b' }}{{ '' and 'b' }}|{{ none or false }}{{ not 1 }}{{ 1 if e else 2 }}{{ 1 if l else 2 if e }}",
    # ---- parts ----
    "parts": "{{ l[0] }}{{ l[-1] }}{{ l[9] }}{{ d.c.x }}{{ d['c']['x'] }}{{ d['c'].x }}{{ messages[0].role }}{{ l.0 }}{{ 'éa'[0] }}{{ 'éa'[-1] }}",
    "slices": "{{ l[1:] }}{{ l[:-1] }}{{ l[::-1] }}{{ l[5:] }}{{ 'aébc'[1:3] }}{{ 'aébc'[::-1] }}{{ 'abcdef'[4:0:-2] }}{{ l[-2:] }}{{ l[:1] }}{{ 'abc'[-9:2] }}",
    "keys and methods": "{{ {'items': 3}['items'] }}{{ {'a': 1}.items() | list }}{{ {'a': 1}.get('b') }}{{ {'a': 1}.get('b', 2) }}{{ {'a': 1}['keys'] is defined }}",
    # ---- texts' methods ----
    "strip": "[{{ t.strip() }}][{{ t.lstrip() }}][{{ t.rstrip() }}][{{ 'xxaxx'.strip('x') }}][{{ 'abcab'.rstrip('ba') }}][{{ t | trim }}][{{ 'aXa' | trim('a') }}]",
    "split": "{{ 'a,b,,c'.split(',') }}{{ 'a,b,c'.split(',', 1) }}{{ '  a  b '.split() }}{{ ' a b c'.split(none, 1) }}{{ 'a,b,c'.rsplit(',', 1) }}"
             "{{ 'a</think>b</think>c'.split('</think>')[-1] }}{{ ''.split(',') }}{{ 'a\nb\r\nc\n'.splitlines() }}",
    "cases": "{{ 'aBc é ß ж'.upper() }}{{ 'ABC É Ж Ω'.lower() }}{{ 'hello wORLD-wide (now)' | title }}{{ 'hELLO wORLD' | capitalize }}{{ 'x' | upper }}",
    "replace": "{{ 'aaa'.replace('a', 'b', 2) }}{{ 'abc' | replace('b', '') }}{{ 'ab'.replace('', '-') }}{{ 'aaa' | replace('aa', 'b') }}",
    "begins": "{{ 'abc'.startswith('ab') }}{{ 'abc'.endswith('bc') }}{{ 'abc'.startswith(('x', 'a')) }}{{ 'abc'.removeprefix('a') }}{{ 'abc'.removesuffix('bc') }}",
    "finds": "{{ 'abcb'.find('b') }}{{ 'abcb'.rfind('b') }}{{ 'éb'.find('b') }}{{ 'a'.find('x') }}{{ 'abcb'.count('b') }}{{ '12'.isdigit() }}{{ '1a'.isdigit() }}{{ l.index(1) }}",
    # ---- filters ----
    "json": "{{ tools | tojson }}\n{{ tools[0] | tojson(indent=2) }}\n{{ d | tojson(separators=(',', ':'), sort_keys=true) }}{{ 'é</b>\n\x7f' | tojson }}"
            "{{ 'é😀' | tojson(ensure_ascii=true) }}{{ [] | tojson(indent=4) }}{{ {} | tojson }}{{ [1.0, 1e20, none] | tojson }}",
    "lists": "{{ l | first }}{{ l | last }}{{ l | length }}{{ l | sum }}{{ l | min }}{{ l | max }}{{ l | sort }}{{ l | sort(reverse=true) }}"
             "{{ l | reverse | list }}{{ 'abc' | reverse }}{{ l | join(', ') }}{{ 'abc' | list }}{{ d | list }}",
    "sorts": "{{ words | sort }}{{ words | sort(case_sensitive=true) }}{{ words | unique | list }}{{ people[:2] | sort(attribute='name') | map(attribute='name') | list }}"
             "{{ d | dictsort }}{{ {'b': 1, 'a': 2} | dictsort(by='value') }}{{ {'b': 1, 'a': 2} | dictsort(reverse=true) }}",
    "maps": "{{ people | map(attribute='name') | join(',') }}{{ people | map(attribute='age', default=0) | list }}{{ words | map('upper') | list }}"
            "{{ people | selectattr('age') | list | length }}{{ people | selectattr('age', 'defined') | map(attribute='age') | list }}"
            "{{ people | rejectattr('name', 'equalto', 'Bo') | list | length }}{{ l | select('gt', 1) | list }}{{ l | reject('odd') | list }}{{ none_ | map('upper') | list }}",
    "others": "{{ '42.7' | int }}{{ 'x' | int }}{{ 'x' | int(5) }}{{ 3.9 | int }}{{ '2.5' | float }}{{ -3 | abs }}{{ 2.567 | round(2) }}{{ 2.5 | round }}"
              "{{ 7 | string }}{{ d | items | list }}{{ 2.1 | round(method='ceil') }}",
    "indents": "{{ 'a\nb\n\nc' | indent }}|{{ 'a\nb' | indent(2, true) }}|{{ 'a\n\nb' | indent(1, blank=true) }}|{{ 'a\nb' | indent('> ') }}",
    "safe": "{{ '<a>' | safe }}{{ 'x'|safe + '<&\">' }}{{ '<' + 'x' }}{{ '<' | safe ~ '<' }}",
    # ---- tests ----
    "tests": "{% for v in [none, true, 1, 1.5, 'a', [1], {'a': 1}, (1, 2)] %}{{ v is none }}{{ v is boolean }}{{ v is integer }}{{ v is float }}{{ v is number }}"
             "{{ v is string }}{{ v is mapping }}{{ v is sequence }}{{ v is iterable }}{{ v is true }}{{ v is false }} {% endfor %}",
    "more tests": "{{ 3 is odd }}{{ 3 is even }}{{ 6 is divisibleby 3 }}{{ 'a' is in ['a'] }}{{ 1 is eq 1 }}{{ 2 is gt(1) }}{{ 'AB' is upper }}{{ 'aB' is lower }}"
                  "{{ d is not mapping }}{{ range is callable }}{{ 'upper' is filter }}{{ 1 is not string and 2 is number }}{{ none is sameas none }}",
    # ---- statements ----
    "ifs": "{% for i in range(4) %}{% if i == 0 %}a{% elif i == 1 %}b{% elif i == 2 %}c{% else %}d{% endif %}{% endfor %}",
    "loops": "{% for i in l %}{{ loop.index }}{{ loop.index0 }}{{ loop.revindex }}{{ loop.revindex0 }}{{ loop.first }}{{ loop.last }}{{ loop.length }}{{ loop.depth }}"
             "{{ loop.previtem }}{{ loop.nextitem }}{{ loop.cycle('x', 'y') }}{{ loop.changed(i > 1) }} {% endfor %}",
    "loop forms": "{% for k, v in d.items() %}{{ k }}={{ v }};{% endfor %}{% for i in l if i > 1 %}{{ loop.index }}:{{ i }} {% endfor %}"
                  "{% for i in [] %}x{% else %}none{% endfor %}{% for a, (b, c) in [(1, (2, 3))] %}{{ a + b + c }}{% endfor %}{% for c in 'éa' %}{{ c }}.{% endfor %}",
    "leaving": "{% for i in range(9) %}{% if i == 2 %}{% continue %}{% endif %}{% if i == 5 %}{% break %}{% endif %}{{ i }}{% endfor %}!",
    "ranges": "{{ range(3) | list }}{{ range(1, 4) | list }}{{ range(5, 0, -2) | list }}",
    "scopes": "{% set a = 1 %}{% for i in l %}{% set a = a + 1 %}{{ a }}{% endfor %}{{ a }}{% if true %}{% set a = 5 %}{% endif %}{{ a }}"
              "{% set ns = namespace(c=0, s='') %}{% for i in l %}{% set ns.c = ns.c + i %}{% endfor %}{{ ns.c }}{% with a = 9, b = a %}{{ a }}{{ b }}{% endwith %}{{ a }}",
    "sets": "{% set a, b = 1, 2 %}{{ a }}{{ b }}{% set c %}x{{ a }} {% endset %}[{{ c }}]{% set c | upper | trim %} y {% endset %}[{{ c }}]{% set q = 1, %}{{ q }}",
    "macros": "{% macro m(a, b='B', c=none) %}{{ a }}{{ b }}{{ c }};{% endmacro %}{{ m(1) }}{{ m(1, 2) }}{{ m(a=3, c=4) }}{{ m() }}"
              "{% macro deep(n) %}{{ n }}{% if n > 0 %}{{ deep(n - 1) }}{% endif %}{% endmacro %}{{ deep(3) | length }}{% set late = 5 %}{% macro seen() %}{{ late }}{% endmacro %}{{ seen() }}",
    "turns": "{% for i in l %}{% if loop.first %}{% set k = 1 %}{% endif %}{{ k }}.{% for b in l %}{% set c = i * b %}{{ c }} {% endfor %}{{ c }}{% endfor %}",
    "callers": "{% macro box(t) %}<{{ t }}>{{ caller('x') }}</{{ t }}>{% endmacro %}{% call(v) box('b') %}in{{ v }}{% endcall %}{% filter upper %}a{{ n }}{% endfilter %}",
    "dicts": "{{ dict(a=1, b=2) }}{{ dict({'a': 1}, a=3) }}{{ {'a': 1, 'a': 2} }}{{ d.keys() | list }}{{ d.values() | list }}",
    "days": "{{ strftime_now('%Y-%m-%d %H:%M %d %b %B %A %j %%') }}{{ strftime_now is defined }}",
    "generation": "{% for m in messages %}{{ m.role }}:{% if m.role == 'assistant' %}{% generation %}{{ m.content }}<e>{% endgeneration %}{% endif %}\n{% endfor %}",
    # ---- as models have them ----
    "chat": "{{- bos_token }}{%- for message in messages %}\n    {%- if message.tool_calls %}\n        {%- for call in message.tool_calls %}\n"
            "            {{- '<call>' + call.function.name + call.function.arguments | tojson + '</call>' }}\n        {%- endfor %}\n"
            "    {%- else %}\n        {{- '<' + message['role'] + '>' + message['content'] | trim + '</>' }}\n    {%- endif %}\n{%- endfor %}\n"
            "{%- if add_generation_prompt %}\n    {{- '<assistant>\\n' }}\n{%- endif %}\n",
    # ---- refused, at the same line ----
    "raises": "a\n{% if true %}\n{{ raise_exception('no ' + 'way') }}{% endif %}",
    "adds none": "\n\n{{ 'a' + none }}",
    "asks nothing": "\n{{ nothing.more }}",
    "calls nothing": "\n{{ nothing('x') }}",
    "changes a list": "{% set x = l.append(1) %}",
    "no end": "\n{% if true %}x",
    "no word": "\n{% frobnicate %}",
    "no value": "\n{{ 1 + }}",
    "no filter": "{{ 1 }}\n{{ 1 | frobnicate }}",
    "no order": "\n{{ 'a' < 1 }}",
    "by zero": "\n\n{{ 1 / 0 }}",
    "unpacks": "\n{% set a, b = [1] %}",
}


class Generation(jinja2.ext.Extension):
    tags = {"generation"}

    def parse(self, parser: Parser) -> nodes.Node:
        line = next(parser.stream).lineno
        body = parser.parse_statements(("name:endgeneration",), drop_needle=True)
        return nodes.CallBlock(self.call_method("said"), [], [], body).set_lineno(line)

    def said(self, caller: Any) -> str:
        return str(caller())


def to_json(x: Any, ensure_ascii: bool = False, indent: int | None = None, separators: Any = None, sort_keys: bool = False) -> str:
    return json.dumps(x, ensure_ascii=ensure_ascii, indent=indent, separators=separators, sort_keys=sort_keys)


def refuse(message: str) -> None:
    raise jinja2.exceptions.TemplateError(message)


def environment() -> ImmutableSandboxedEnvironment:
    made = ImmutableSandboxedEnvironment(trim_blocks=True, lstrip_blocks=True, extensions=[Generation, jinja2.ext.loopcontrols])
    made.filters["tojson"] = to_json
    made.globals["raise_exception"] = refuse
    made.globals["strftime_now"] = NOW.strftime
    return made


def run(template: str) -> dict[str, Any]:
    """The text, or the line that can't."""
    try:
        return {"text": environment().from_string(template).render(**VALUES)}
    except jinja2.TemplateSyntaxError as error:
        return {"line": error.lineno}
    except Exception as error:  # noqa: BLE001: whatever a template does wrong
        lines = [f.lineno for f in traceback.extract_tb(error.__traceback__) if f.filename == "<template>"]
        return {"line": lines[-1]}


def main() -> None:
    cases = [{"name": name, "template": template, **run(template)} for name, template in CASES.items()]
    for case in cases:
        if "line" in case and list(CASES).index(case["name"]) < list(CASES).index("raises"):
            raise SystemExit(f"{case['name']}: jinja2 refuses it at line {case['line']}")
    whole = {"now": int(NOW.timestamp()), "values": VALUES, "cases": cases}
    OUT.write_text(json.dumps(whole, ensure_ascii=False, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
