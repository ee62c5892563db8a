#!/usr/bin/env python3
"""Translates PTX, as clang writes it, to C: one statement for each instruction. So the image that NVIDIA's driver would get runs on the CPU.

    ptx2c.py <IMAGE.ptx >image.c

Compile the result with `-include ptx.h`, which says what it exports. It counts the instructions and loads that it executes. An instruction that is
unknown is an error, and so is one that isn't IEEE 754's, unless the kernel is native. Its approximations come from
libm, nothing is flushed, and an access faults if it is misaligned or outside a card's reach.
"""
import collections
import re
import sys

C = {"pred": "int", "f32": "float", "f64": "double"} | {k + n: ("int%s_t" if k == "s" else "uint%s_t") % n for k in "sub" for n in ("8", "16", "32", "64")}
BINARY = {"add": "+", "sub": "-", "mul": "*", "div": "/", "rem": "%", "and": "&", "or": "|", "xor": "^"}
COMPARE = {"eq": "{a}=={b}", "ne": "{a}<{b}||{a}>{b}", "lt": "{a}<{b}", "le": "{a}<={b}", "gt": "{a}>{b}", "ge": "{a}>={b}",
           "equ": "!({a}<{b}||{a}>{b})", "neu": "{a}!={b}", "ltu": "!({a}>={b})", "leu": "!({a}>{b})", "gtu": "!({a}<={b})", "geu": "!({a}<{b})",
           "nan": "{a}!={a}||{b}!={b}", "num": "{a}=={a}&&{b}=={b}", "lo": "{a}<{b}", "ls": "{a}<={b}", "hi": "{a}>{b}", "hs": "{a}>={b}"}
ATOMICS = {"min": "o<{value}?o:{value}", "max": "o>{value}?o:{value}", "exch": "{value}", "cas": "o=={other}?{value}:o"}
ROUND = {"rni": "nearbyint", "rzi": "trunc", "rmi": "floor", "rpi": "ceil"}
OTHERS = {"mov": "{a}", "cvta": "{a}", "mad": "{a}*{b}+{c}", "fma": "fma{f}({a},{b},{c})", "neg": "-{a}", "sqrt": "sqrt{f}({a})", "rcp": "1/{a}",
          "copysign": "copysign{f}({b},{a})", "popc": "__builtin_popcountll({a})", "prmt": "ptx_prmt({a},{b},{c})",
          "clz": "{a}?__builtin_clzll({a})-64+{bits}:{bits}", "brev": "ptx_brev({a})>>(64-{bits})"}
AS_FMA = {"add": "{0},1,{1}", "sub": "{1},-1,{0}", "mul": "{0},{1},-0.0", "fma": "{0},{1},{2}"}
APPROXIMATIONS = {"ex2": "exp2({})", "lg2": "log2({})", "sin": "sin({})", "cos": "cos({})", "sqrt": "sqrt({})",
                  "rsqrt": "1/sqrt({})", "rcp": "1/{}", "div": "{}/{}"}
TEXT = sys.stdin.read()
IS_NATIVE = "// mycel: native" in TEXT
INSTRUCTION = re.compile(r"(?:@(!?%\w+)\s+)?(\w[\w.]*)\s*(.*);")


def get(x: str, t: str) -> str:
    if special := re.fullmatch(r"%(n?tid|n?ctaid)\.([xyz])", x):
        return f"ptx_host.now->{special[1]}[{'xyz'.index(special[2])}]"
    if x == "%laneid":
        return "ptx_host.now->laneid"
    x = re.sub(r"^0[fFdD]([0-9A-Fa-f]{8,})$", r"0x\1ull", x).replace("%", "")
    if t[0] == "f":
        return f"PTX_AS({C[t]},uint{t[1:]}_t,{x})"
    return f"({x}&1)" if t == "pred" else f"(({C[t]})(uint64_t){x})"


def put(to: str, t: str, value: str) -> str:
    return f"{to[1:]}=PTX_AS(uint{t[1:]}_t,{C[t]},{value});" if t[0] == "f" else f"{to[1:]}=({C[t]})({value});"


def cell(place: str, mods: list[str], t: str, count: int = 1) -> str:
    check = "ptx_at" if {"param", "const", "local", "shared"} & set(mods) else "ptx_reached"
    return f"(({C[t]}*){check}((uint64_t){place[1:-1].replace('%', '')},{count * int(t[1:]) // 8}))"


def memory(op: str, mods: list[str], x: list[str]) -> str:
    t = mods[-1].replace("f", "b")
    if op in ("ld", "st"):
        listed, place = x if op == "ld" else x[::-1]
        values = listed.strip("{}").replace(" ", "").split(",")
        pointer = f"{C[t]}*p={cell(place, mods, t, len(values))};"
        return pointer + "".join(f"{v[1:]}=p[{i}];" if op == "ld" else f"p[{i}]={get(v, t)};" for i, v in enumerate(values) if v != "_")
    place, value, other = next(v for v in x if v[0] == "["), get(x[-1], t), get(x[-2], t)
    change = next(m for m in mods if m in BINARY or m in ATOMICS)
    new = f"o{BINARY[change]}{value}" if change in BINARY else ATOMICS[change].format(value=value, other=other)
    if mods[-1] in ("f32", "f64") and change == "add":
        new = f"PTX_AS({C[t]},{C[mods[-1]]},{get('o', mods[-1])}+{get(x[-1], mods[-1])})"
    if mods[-1][0] == "f" and (change != "add" or not (mods[-1] == "f64" or (IS_NATIVE and mods[-1] == "f32"))):
        raise KeyError(mods)
    return f"{C[t]}*p={cell(place, mods, t)},o=*p;*p={new};" + (put(x[0], t, "o") if op == "atom" and x[0] != "_" else "")


def convert(mods: list[str], x: list[str]) -> str:
    to, source = mods[-2:]
    if mods == ["f32", "f16"]:
        return put(x[0], to, f"ptx_from_half({get(x[1], 'b16')})")
    if mods == ["rn", "f16", "f32"]:
        return put(x[0], "b16", f"ptx_to_half({get(x[1], source)})")
    value = get(x[1], source)
    if mods[0] in ROUND:
        value = f"{ROUND[mods[0]]}({value})"
    if source[0] == "f" and to[0] != "f":
        value = f"ptx_whole({value},{to[1:]},{int(to[0] == 's')})"
    return put(x[0], to, value)


def on_halves(op: str, mods: list[str], x: list[str]) -> str:
    """Without .rn, the assembler may fuse a product and a sum."""
    count = {"rn.f16": 1, "rn.f16x2": 2}[".".join(mods)]
    results = [f"(uint32_t)ptx_half_fma({AS_FMA[op].format(*(f'ptx_from_half({v[1:]}>>{16 * i})' for v in x[1:]))})<<{16 * i}" for i in range(count)]
    return put(x[0], f"b{16 * count}", "|".join(results))


def pack(t: str, x: list[str]) -> str:
    pieces = re.findall(r"%?\w+", x[0] if "{" in x[0] else x[1])
    bits = int(t[1:]) // len(pieces)
    if "{" in x[0]:
        return "".join(put(v, f"b{bits}", f"{get(x[1], t)}>>{bits * i}") for i, v in enumerate(pieces) if v[0] == "%")
    return put(x[0], t, "|".join(f"(uint64_t){get(v, f'b{bits}')}<<{bits * i}" for i, v in enumerate(pieces)))


def mma(mods: list[str], x: list[str]) -> str:
    if mods[2] not in ("m16n8k16", "m16n8k32") or mods[3:] not in (["row", "col", "s32", a, b, "s32"] for a in ("s8", "u8") for b in ("s8", "u8")):
        raise KeyError(mods)
    d, a, b, c = (re.findall(r"[-%\w]+", listed) for listed in x)
    own, signs = ",".join(get(v, "b32") for v in a + b), ",".join(str(int(t == "s8")) for t in mods[-3:-1])
    call = f"int32_t d[]={{{','.join(get(v, 's32') for v in c)}}};ptx_mma(&(struct ptx_words){{{{{own}}}}},{len(b)},{signs},d);"
    return call + "".join(put(v, "b32", f"d[{i}]") for i, v in enumerate(d))


def to_shared(name: str, x: list[str]) -> str:
    """Translates an asynchronous copy, the wait for it, or the load of a matrix unit's operand."""
    places = [f"(uint64_t){v[1:-1].replace('%', '')}" for v in x if v[0] == "["]
    if name == "cp.async.cg.shared.global" and x[2:] == ["16"]:
        return f"ptx_copy_begin({places[0]},{places[1]});"
    if name == "ldmatrix.sync.aligned.m8n8.x4.shared.b16":
        moves = (put(v, "b32", f"d[{i}]") for i, v in enumerate(re.findall(r"%\w+", x[0])))
        return f"uint32_t d[4];ptx_ldmatrix({places[0]},d);" + "".join(moves)
    return {"cp.async.wait_all": "ptx_copies_end();"}[name]


def on_bits(op: str, mods: list[str], x: list[str]) -> str | None:
    t = mods[-1]
    a, b = (get(v, t) for v in [*x, "0"][1:3])
    last, bits = get(x[-1], "u32"), t[1:]
    if op == "shl":
        return f"{last}>={bits}?0:(uint64_t){a}<<{last}"
    if op == "shr":
        return f"(__int128){a}>>({last}>64?64:{last})"
    if op == "shf":
        by = f"({last}&31)" if mods[1] == "wrap" else f"({last}>32?32:{last})"
        return f"((uint64_t){b}<<32|{a})" + (f"<<{by}>>32" if mods[0] == "l" else f">>{by}")
    if op == "shfl":
        return f"ptx_shfl(PTX_{mods[1]},{a},{b},{get(x[3], t)})"
    if op == "vote" and mods[:2] == ["sync", "ballot"]:
        return f"ptx_ballot({get(x[1], 'pred')})"
    if op == "vote" and mods == ["any", "pred"]:  # among the threads in lockstep, and here each runs alone
        return a
    if op == "dp4a":
        return f"ptx_dp4a({a},{int(mods[0] == 's32')},{b},{int(t == 's32')},{last})"
    if op == "bfe":
        return f"ptx_field({a},{get(x[2], 'u32')},{last},{int(t[0] == 's')})"
    if op == "bfi":
        mask = f"(ptx_field(-1,0,{last},0)<<{get(x[3], 'u32')})"
        return f"{b}&~{mask}|(uint64_t){a}<<{get(x[3], 'u32')}&{mask}"
    return {"not": f"!{a}" if t == "pred" else f"~{a}"}.get(op)


def arithmetic(op: str, mods: list[str], x: list[str]) -> str:
    t = mods[-1]
    a, b, c = (get(v, t) for v in [*x, "0", "0"][1:4])
    real, f = t[0] == "f", "f" * (t == "f32")
    if "hi" in mods:
        return f"({'unsigned ' * (t[0] == 'u')}__int128){a}*{b}>>{t[1:]}" if op == "mul" else f"(((__int128){a}*{b}>>{t[1:]})+{c})"
    if op in ("div", "rem") and not real:  # no trap: by 0 any value, by -1 the negative
        return f"{b}?(__int128){a}{BINARY[op]}{b}:0xdeadbeef" if t[0] == "s" else f"{b}?{a}{BINARY[op]}{b}:0xdeadbeef"
    if op in BINARY:
        return f"{a}{BINARY[op]} {b}"
    if op == "selp":
        return f"{x[3][1:]}?{a}:{b}"
    if op in ("min", "max"):
        return f"f{op}{f}({a},{b})" if real else f"{a}{'<>'[op == 'max']}{b}?{a}:{b}"
    if op == "abs":
        return f"fabs{f}({a})" if real else f"{a}<0?-{a}:{a}"
    return OTHERS[op].format(a=a, b=b, c=c, f=f, bits=t[1:])


def instruction(name: str, x: list[str]) -> str:
    op, *mods = name.split(".")
    if IS_NATIVE and "approx" in mods:
        return put(x[0], mods[-1], APPROXIMATIONS[op].format(*(f"(double){get(v, mods[-1])}" for v in x[1:])))
    mods = [m for m in mods if m != "ftz" or not IS_NATIVE]
    if {"ftz", "approx", "full", "sat", "rz", "rm", "rp"} & set(mods):
        raise KeyError(name)
    flow = {"ret": "return;", "exit": "return;", "trap": "*(volatile int*)0=0;", "bar": "ptx_host.barrier();", "barrier": "ptx_host.barrier();",
            "fence": "", "membar": ""}
    if name == "bar.warp.sync":
        return "ptx_host.exchange(&(struct ptx_words){{0}});"
    if op == "activemask":
        return put(x[0], "b32", "ptx_ballot(1)")
    if name == "isspacep.shared":
        return put(x[0], "pred", f"{get(x[1], 'u64')}-(uint64_t)__start_ptx_shared<ptx_shared_bytes()")
    if op in flow:
        return flow[op]
    if op in ("bra", "brx"):
        return f"goto {x[0]};" if op == "bra" else f"goto *{x[1]}[{x[0][1:]}];"
    if op in ("ld", "st", "atom", "red"):
        return memory(op, mods, x)
    t = mods[-1]
    if op in ("cp", "ldmatrix"):
        return to_shared(name, x)
    if op == "mma":
        return mma(mods, x)
    if op == "cvt":
        return convert(mods, x)
    if t in ("f16", "f16x2"):
        return on_halves(op, mods, x)
    if op == "mov" and "{" in x[0] + x[1]:
        return pack(t, x)
    if op == "setp":
        return put(x[0], "pred", COMPARE[mods[0]].format(a=get(x[1], t), b=get(x[2], t)))
    if "wide" in mods:
        wide = t[0] + str(2 * int(t[1:]))
        return put(x[0], wide, f"({C[wide]}){get(x[1], t)}*{get(x[2], t)}+{get(x[3], wide) if op == 'mad' else 0}")
    return put(x[0], t, on_bits(op, mods, x) or arithmetic(op, mods, x))


def entry(found: re.Match[str]) -> str:
    lines, size = [], 0
    for align, t, name, count in re.findall(r"\.param (?:\.align (\d+) )?\.(\w+) (?:\.ptr [.\w ]*?)?(\w+)(?:\[(\d+)\])?\s*(?:,|$)", found[2]):
        size += -size % int(align or int(t[1:]) // 8)
        lines.append(f"!const char*{name}=parameters+{size};")
        size += int(count or 1) * int(t[1:]) // 8
    return "\n".join([f"!enum{{size_{found[1]}={size}}};", f"!static void run_{found[1]}(const char*parameters){{", *lines])


def is_narrow_store(name: str, operands: str) -> bool:
    """NVIDIA's compiler would convert a float in such a register (hip/user/passes/ptx_stores.h)."""
    stored = re.fullmatch(r"st\..*\b[bsu](\d+)", name)
    kinds = re.findall(r"%(r[sd]?)\d", operands.partition("]")[2])
    return bool(stored) and any({"rs": 16, "r": 32, "rd": 64}[kind] > int(stored[1]) for kind in kinds)


def statement(line: str) -> str:
    if line[0] == "!" or line in "{}":
        return line.lstrip("!")
    if line[-1] == ":":
        return line + ";"
    if found := re.match(r"\.reg \.(\w+)\s+%(\w+)(?:<(\d+)>)?", line):
        return f"{C[found[1].replace('f', 'b')]} {','.join(found[2] + str(i) for i in range(int(found[3]))) if found[3] else found[2]};"
    if found := re.match(r"(?:\.(?:visible|weak) )?\.(shared|const|global|local) \.align (\d+) \.\w(\d+)\s+([\w$]+)(\[\d+\])?(?: = \{?([^}]*)\}?)?;", line):
        values = re.sub(r"\b0[fFdD]", "0x", found[6] or "0")
        storage = {"local": "", "shared": "PTX_SHARED "}.get(found[1], "static ")
        return f"{storage}_Alignas({found[2]}) uint{found[3]}_t {found[4]}{found[5] or '[1]'}={{{values}}};"
    if line == ".extern .shared .align 16 .b8 mycel_dynamic[];":  # 96 KiB behind the fixed variables
        place = r".pushsection ptx_shared,\"aw\"\n.subsection 1\n.balign 16\n"
        place += r".globl mycel_dynamic\nmycel_dynamic:.zero 98304\n.popsection"
        return f'extern uint8_t mycel_dynamic[];__asm__("{place}");'
    if not (found := INSTRUCTION.match(line)) or is_narrow_store(found[2], found[3]):
        raise KeyError(line)
    guard = f"if({found[1].replace('%', '')})" if found[1] else ""
    return guard + "{" + instruction(found[2], re.findall(r"\{[^}]*\}|\[[^]]*\]|[^,\s]+", found[3])) + "}"


def cost(name: str) -> collections.Counter[str]:
    """An instruction's part of struct ptx_counts. A load with a guard counts even where that is false."""
    op, *mods = name.split(".")
    if op == "ldmatrix":
        return collections.Counter(instructions=1, shared_loads=1)
    if name.startswith("cp.async.cg"):
        return collections.Counter(instructions=1, loads=1, bytes=16)
    if op != "ld" or {"param", "const", "local"} & set(mods):
        return collections.Counter(instructions=1)
    if "shared" in mods:
        return collections.Counter(instructions=1, shared_loads=1)
    return collections.Counter(instructions=1, loads=1, bytes=int(mods[-1][1:]) // 8 * (4 if "v4" in mods else 2 if "v2" in mods else 1))


def main() -> None:
    text = re.sub(r"//.*|\.(version|target|address_size|maxntid|minnctapersm|pragma) .*", "", TEXT)
    waits = {body.split("(")[0]: bool(re.search(r"\b(bar|barrier|shfl|mma|vote|activemask)\.", body)) for body in text.split(".visible .entry ")[1:]}
    text = re.sub(r"\{ \.reg \.b\d+ tmp; (.*?)tmp(.*?;) \}", r"\1_\2", text)
    text = re.sub(r"\bmma\.[^;]*;", lambda m: " ".join(m[0].split()), text)
    text = re.sub(r"(\S+): \.branchtargets([^;]*);", lambda m: f"!static void*{m[1]}[]={{{','.join('&&' + label for label in m[2].replace(',', ' ').split())}}};", text)
    text = re.sub(r"\.visible \.entry (\w+)\(([^)]*)\)\s*\{", entry, text)
    if sum(int(bits) // 8 * int(count or 1) for bits, count in re.findall(r"\.const \.align \d+ \.\w(\d+)\s+[\w$]+(?:\[(\d+)\])?", text)) > 64 << 10:
        sys.exit("ptx2c: more than 64 KiB of constant memory")
    print("struct ptx_host ptx_host;PTX_SHARED char ptx_some_shared;extern char __start_ptx_shared[],__stop_ptx_shared[];")
    print("size_t ptx_shared_bytes(void){return __stop_ptx_shared-__start_ptx_shared;}")
    counts: collections.Counter[str] = collections.Counter()  # since the last label or jump
    for line in filter(None, map(str.strip, text.split("\n"))):
        name = found[2] if (found := INSTRUCTION.match(line)) else ""
        if name:
            counts.update(cost(name))
        if line[-1] == ":" or name.split(".")[0] in ("bra", "brx", "ret", "exit", "trap"):
            print("".join(f"ptx_host.counts.{what}+={count};" for what, count in counts.items()))
            counts.clear()
        try:
            print(statement(line))
        except KeyError:
            sys.exit(f"ptx2c: unknown or inexact: {line}")
    print("const struct ptx_entry ptx_entries[]={", *(f'{{"{name}",run_{name},size_{name},{int(wait)}}},' for name, wait in waits.items()), "{0}};")


if __name__ == "__main__":
    main()
