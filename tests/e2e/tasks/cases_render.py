"""Films: frames by everybody's Blender. A stand-in that takes the same arguments makes them, so that no case needs
Blender; where it is installed, it makes one, too."""
import base64
import gzip
import os
import shutil
import signal
import subprocess
import tempfile
import zlib

from harness import GUARD, ROOT, Skipped, await_lending, case, equal, expect, free_port, until
from support.views.live_page import Stream
from tasks import tiny_png

COVERS = ("node/task",)
# Takes what mycel gives to Blender: a frame is the scene, what it names, and the frame's number. One makes them all.
BLENDER = """#!/usr/bin/python3
import os, sys, time
words = sys.argv[1:]
if words == ["--version"]:
    while os.path.exists("/usr/local/bin/shut"):  # the case says when it has started
        time.sleep(.05)
    sys.exit(print("Blender 3.4.1"))
if "--factory-startup" in words:
    sys.exit(print("\\ncomputes on CUDA"))
assert words[:3] == ["-b", "--disable-autoexec", "-noaudio"], words
scene, last = words[3], words[words.index("--") + 1:]
with open(scene, "rb") as file:
    text = file.read()
wood = os.path.join(os.path.dirname(os.path.dirname(scene)), "tex/wood")
if "/tmp/calls" not in "".join(words):
    needs = [b"R12.5", b"F" + wood.encode()]
    needs += [b"A" + wood.encode()] if b"whole" in text else []
    needs += [b"F/etc/hostname", b"A/etc/hostname"] if b"system" in text else []
    needs += [b"Eits scene has no camera"] if b"blind" in text else []
    with open(last[0], "wb") as out:
        sys.exit(out.write(b"".join(n + b"\\0" for n in needs)) and 0)
name = words[words.index("-o") + 1]
assert name.endswith("######") and words[words.index("-F") + 1] == "PNG"
with open(wood, "rb") as file:
    text += file.read()
text += b"on a card\\n" * ("there is no GPU for CUDA" in "".join(words))
with open("/tmp/calls", "rb") as calls, open("/tmp/answers", "wb", 0) as answers:
    while head := calls.read(5):
        number = calls.read(head[0]).decode() + "\\n"
        if int(number) == 99:
            sys.exit("Error: Cannot render, no camera")
        time.sleep(.1)
        with open(name[:-6] + number.strip().zfill(6) + ".png", "wb") as out:
            out.write(b"no picture" if int(number) == 97 else tiny_png(text + number.encode()))
        answers.write(bytes([0, 0, 0, 0, 1]))
"""
FFMPEG = r"""#!/bin/sh
# file:OUT/frame-%06d.png, from -start_number on, -frames:v of them
while [ $# -gt 1 ]; do
  case $1 in -start_number) n=$2;; -i) from=${2#file:};; -frames:v) count=$2;; -framerate) rate=$2;; esac
  shift
done
{ echo "$rate"; for k in $(seq "$n" $((n + count - 1))); do cat "$(printf "$from" "$k")"; done; } > "${1#file:}"
"""


def with_stand_ins(world):
    """Every command and peer of this case sees the stand-ins in /usr/local/bin, and nobody else does."""
    os.mkdir(world.path("bin"))
    with open(tiny_png.__file__) as source:
        blender = BLENDER.replace("\n", "\n" + source.read(), 1)
    for name, text in (("blender", blender), ("ffmpeg", FFMPEG)):
        os.chmod(world.file(f"bin/{name}", text), 0o755)
    world.env["PATH"] = "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"
    wrapper = world.file("mycel", f"""#!/bin/sh
exec unshare --mount --propagation private sh -c 'mount --bind "$0" /usr/local/bin && exec "$@"' '{world.path("bin")}' '{world.binary}' "$@"
""")
    os.chmod(wrapper, 0o755)
    world.binary = wrapper
    if world.run("version").status:
        raise Skipped("NO MOUNT NAMESPACES HERE, films were NOT tested")


def lenders(world, count, *flags, second=()):
    first = world.founder()
    if flags:
        first.run("down")
        first.up("--cpus", "1", *flags)
    rest = [world.member(f"p{k}", first, "--lend", "render", *(second if k == 2 else ())) for k in range(2, count + 2)]
    await_lending(*rest)
    until(lambda: sum(s == "alive" for s in first.states().values()) == count + 1, "all see each other")
    return first, rest


@case
def render_makes_a_film(world):
    """Frames by two peers, with what the scene names; interrupted, gone on with, made longer, joined. What can't be made is refused first."""
    with_stand_ins(world)
    first, _ = lenders(world, 2)
    for folder in ("work", "work/scenes", "work/tex", "out"):
        os.mkdir(world.path(folder))
    scene = b"BLENDER-v304 a scene\n"
    world.file("work/scenes/my film.blend", scene)
    world.file("work/tex/wood", "wood\n")
    frame = lambda k: tiny_png.tiny_png(scene + b"wood\n%d\n" % k)  # noqa: E731

    def render(*words, **rest):
        return first.run("render", *words, **rest)

    world.file("new.blend", gzip.compress(b"BLENDER17-01v0502 and more"))
    world.file("none.blend", "a letter")
    world.file("system.blend", "BLENDER_v279 system")
    world.file("blind.blend", "BLENDER_v279 blind")
    blend = "work/scenes/my film.blend"
    for words, status, why in (((blend,), 2, "--frames 1-240"), ((blend, "--frames", "9-1"), 2, "ascending"),
                               (("no.blend", "--frames", "1"), 2, "cannot be read"),
                               (("none.blend", "--frames", "1"), 2, "isn't a Blender file"),
                               (("new.blend", "--frames", "1"), 4, "by Blender 5.2, and p"),
                               (("system.blend", "--frames", "1"), 2, "Pack Resources"),
                               (("blind.blend", "--frames", "1"), 2, "has no camera"),
                               ((blend, "--frames", "1", "--film", "new.blend"), 4, "already exists")):
        expect(why in render(*words, "-o", "refused", status=status).err, f"{words}: {why}")
    equal(first.json("task", "ls")["tasks"], [], "tasks of what was refused")

    other = first.run("task", "run", "--detach", "--each", "1-1", "--", "touch", "{}").out.strip()  # nobody lends himself to that
    command = (blend, "--frames", "1-12", "-o", "out")
    begun = world.start("--home", first.home, "render", *command)
    until(lambda: any(name.endswith(".png") for name in os.listdir(world.path("out"))), "a first frame")
    begun.send_signal(signal.SIGINT)
    left = begun.wait(timeout=GUARD)  # 0 only where this case slept through the whole film
    expect(left in (0, 130), f"exit {left} after Ctrl-C")
    render(*command)
    films = [t for t in first.json("task", "ls")["tasks"] if t["id"] != other]
    equal([t["parts"] for t in films], [12], "tasks: the same one went on")
    longer = render(blend, "--frames", "1-14", "-o", "out", "--film", "film.mp4")
    expect("Task" in longer.err and ": 2 parts" in longer.err, f"only what is missing: {longer.err}")
    got = {name: open(world.path("out", name), "rb").read() for name in os.listdir(world.path("out")) if name != ".blender"}
    equal(got, {f"frame-{k:06}.png": frame(k) for k in range(1, 15)}, "frames")
    equal(open(world.path("film.mp4"), "rb").read(), b"12.5\n" + b"".join(frame(k) for k in range(1, 15)), "the film")
    equal(next(t["counted"] for t in first.json("task", "ls")["tasks"] if t["id"] == other), 0, "others' programs that ran")
    failed = render(blend, "--frames", "97-99", "-o", "out", "--retries", "0", status=7)
    expect("no camera" in failed.err + failed.out and "an incomplete image" in failed.err, failed.err)
    equal([os.path.exists(world.path(f"out/frame-0000{k}.png")) for k in (97, 98, 99)], [False, True, False], "frames that are here")


@case
def render_needs_blender_here(world):
    """Without it, the scene would go without its files."""
    with_stand_ins(world)
    first, _ = lenders(world, 2)
    os.mkdir(world.path("few"))
    for name in ("env", "sh", "mount", "unshare"):
        os.symlink(shutil.which(name), world.path("few", name))
    world.file("ring.blend", b"BLENDER-v304 a scene\n")
    said = first.run("render", "ring.blend", "--frames", "1-2", env={"PATH": world.path("few")}, status=2).err
    expect("install Blender" in " ".join(said.split()), said)


@case
def render_never_mixes(world):
    """When something that goes along has changed, all frames are made anew, and the old ones stay aside."""
    with_stand_ins(world)
    first, _ = lenders(world, 1)
    for folder in ("scenes", "tex"):
        os.mkdir(world.path(folder))
    frame = lambda wood, k, scene="": tiny_png.tiny_png(f"BLENDER-v304{scene}\n{wood}\n{k}\n".encode())  # noqa: E731

    def render(frames, *words, **rest):
        return first.run("render", "scenes/ring.blend", "--frames", frames, "-o", "out", *words, **rest).err

    def frames():
        return {os.path.relpath(os.path.join(at, name), world.path("out")): open(os.path.join(at, name), "rb").read()
                for at, _, names in os.walk(world.path("out")) for name in names if name != ".blender"}

    world.file("scenes/ring.blend", "BLENDER-v304\n")
    world.file("tex/wood", "oak\n")
    expect("anew" not in render("1"), "there is nothing old")
    world.file("tex/wood", "elm\n")
    said = render("2")
    expect("tex/wood' has changed since" in said and "out/before-1'" in said, said)
    equal(frames(), {"frame-000002.png": frame("elm", 2), "before-1/frame-000001.png": frame("oak", 1)}, "frames of one wood")
    world.file("tex/wood", "elm\n")  # written again, and the same
    expect("anew" not in render("1-2"), "nothing has changed")
    os.remove(world.path("tex/wood"))
    expect("is missing now" in render("1-3", status=4), "what others were made with is gone")
    render("1-2")  # all are here
    world.file("tex/wood", "elm\n")
    world.file("scenes/ring.blend", "BLENDER-v304 new\n")
    expect("ring.blend' has changed since" in render("1-2"), "also where all frames are here")
    equal(frames(), {**{f"frame-00000{k}.png": frame("elm", k, " new") for k in (1, 2)}, "before-1/frame-000001.png": frame("oak", 1),
                     **{f"before-2/frame-00000{k}.png": frame("elm", k) for k in (1, 2)}}, "frames")
    with open(world.path("out/.blender"), "w") as file:
        file.write("3.4.1 12.5\n")  # as older programs left it: times tell
    expect("anew" not in render("1-2"), "nothing is newer")
    os.utime(world.path("out/frame-000001.png"), (1, 1))
    expect("has changed since" in render("1-2"), "a frame is older than the scene")


@case
def render_waits_for_blender(world):
    """'render' right after 'up --lend render' waits until the peer knows its Blender."""
    with_stand_ins(world)
    for folder in ("scenes", "tex"):
        os.mkdir(world.path(folder))
    world.file("scenes/ring.blend", "BLENDER-v304\n")
    world.file("tex/wood", "oak\n")
    shut = world.file("bin/shut", "")
    first = world.founder()
    world.member("p2", first, "--lend", "render")
    begun = world.start("--home", first.home, "render", "scenes/ring.blend", "--frames", "1-2", "-o", "out")
    said = begun.stderr.readline()
    expect("p2 still starts its Blender; waiting" in said, said + begun.stderr.read() if begun.poll() is not None else said)
    os.remove(shut)
    said = begun.communicate(timeout=GUARD)[1]
    equal((begun.returncode, "All 2 frames are in" in said), (0, True), said)


@case
def render_on_gpus(world):
    """One kind of device makes a whole film: cards where they are asked for, by who lends them."""
    with_stand_ins(world)
    first, _ = lenders(world, 2, second=("--lend-gpu",))
    for folder in ("scenes", "tex"):
        os.mkdir(world.path(folder))
    world.file("scenes/ring.blend", "BLENDER-v304\n")
    world.file("tex/wood", "oak\n")

    def render(frames, *words, **rest):
        return first.run("render", "scenes/ring.blend", "--frames", frames, "-o", "out", *words, **rest).err

    expect("--lend-gpu" in render("1", "--device", "hip", status=4), "nobody has such a card")
    expect("Blender 3.4.1 on CUDA: p2\n" in render("1-3", "--device", "cuda"), "who makes it")
    render("1-4")  # goes on as it was begun
    for k in range(1, 5):
        with open(world.path(f"out/frame-00000{k}.png"), "rb") as frame:
            equal(frame.read(), tiny_png.tiny_png(b"BLENDER-v304\noak\non a card\n%d\n" % k), f"frame {k}")
    expect("made on CUDA" in render("1-5", "--device", "cpu", status=4), "frames of two kinds in one folder")
    expect("--device cuda' for those of p2" in first.run("render", "scenes/ring.blend", "--frames", "1", "-o", "other").err, "a hint")


@case
def render_by_whole_paths(world):
    """What a scene names by whole paths lies there for whoever makes its frames. The live page shows them, drawn anew."""
    with_stand_ins(world)
    port = free_port()
    first, _ = lenders(world, 1, "--http", str(port))
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:  # /dev is everybody's own
        for name, text in (("scenes/whole.blend", "BLENDER-v304 whole\n"), ("tex/wood", "oak\n")):
            os.makedirs(os.path.dirname(os.path.join(folder, name)), exist_ok=True)
            with open(os.path.join(folder, name), "w") as file:
                file.write(text)
        first.run("render", f"{folder}/scenes/whole.blend", "--frames", "3", "-o", "out")
    with open(world.path("out/frame-000003.png"), "rb") as frame:
        equal(frame.read(), tiny_png.tiny_png(b"BLENDER-v304 whole\noak\n3\n"), "the frame")
    stream = Stream(port)
    told = stream.until(lambda name, _: name == "frame", "a frame")
    stream.close()
    kind, picture = told.pop("picture").split(",")
    equal(told, {"film": "whole.blend", "peer": "p2", "frame": 3, "first": 3, "last": 3, "here": 1}, "what the page is told")
    small = base64.b64decode(picture)
    equal((kind, small[:8], b"oak" in small), ("data:image/png;base64", b"\x89PNG\r\n\x1a\n", False), "its picture")


# The example's ground gets a picture that is named by its whole path, and a cloth falls on the light: no frame has it
# right that doesn't know those before it.
CLOTH_AND_PICTURE = """
import bpy, os, sys
words = sys.argv[sys.argv.index("--") + 1:]
scene, path = bpy.context.scene, os.path.join(os.path.dirname(words[0]), "squares.png")
squares = bpy.data.images.new("squares", 64, 64)
squares.generated_type = "COLOR_GRID"
squares.filepath_raw, squares.file_format = path, "PNG"
squares.save()
nodes = bpy.data.materials["ground"].node_tree
picture = nodes.nodes.new("ShaderNodeTexImage")
picture.image = bpy.data.images.load(path)
nodes.links.new(picture.outputs[0], nodes.nodes["Principled BSDF"].inputs["Base Color"])
bpy.ops.mesh.primitive_grid_add(x_subdivisions=10, y_subdivisions=10, size=3, location=(0, -2, 2))
bpy.context.object.modifiers.new("cloth", "CLOTH")
scene.render.resolution_percentage = 30
bpy.ops.wm.save_as_mainfile(filepath=words[0], relative_remap=False)
"""


def pixels(path):
    """Of 8 bits, red, green, blue and alpha, however they are packed."""
    with open(path, "rb") as file:
        data, packed, at = file.read(), b"", 8
    width, kind = int.from_bytes(data[16:20], "big"), data[24:29]
    equal(kind, bytes([8, 6, 0, 0, 0]), "what kind of picture it is")
    while at < len(data):
        size = int.from_bytes(data[at:at + 4], "big")
        packed += data[at + 8:at + 8 + size] if data[at + 4:at + 8] == b"IDAT" else b""
        at += 12 + size
    rows, above, out = zlib.decompress(packed), bytes(4 * width), []
    for from_ in range(0, len(rows), 1 + 4 * width):
        row = bytearray(rows[from_ + 1:from_ + 1 + 4 * width])
        for x in range(4 * width):
            a, b, c = row[x - 4] if x >= 4 else 0, above[x], above[x - 4] if x >= 4 else 0
            paeth = min((abs(b - c), 0, a), (abs(a - c), 1, b), (abs(a + b - 2 * c), 2, c))[2]
            row[x] = (row[x] + (0, a, b, (a + b) // 2, paeth)[rows[from_]]) % 256
        out.append(bytes(row))
        above = row
    return out


@case
def render_by_blender(world):
    """Blender itself, where it is installed: a frame from the middle, made in strips by two peers, is what Blender alone makes of the whole film once the cloth is baked."""
    if not shutil.which("blender"):
        raise Skipped("NO BLENDER HERE, the example was NOT rendered")
    first, _ = lenders(world, 2)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        scene = f"{folder}/scene.blend"
        for words in (("--factory-startup", "--python-exit-code", "3", "-P", os.path.join(ROOT, "examples/render/scene.py"),
                       "--python-expr", CLOTH_AND_PICTURE, "--", scene, "4"),
                      (scene, "--python-expr", "import bpy; bpy.ops.ptcache.bake_all(bake=True)",  # else it stands still
                       "-o", f"{folder}/alone-######", "-F", "PNG", "-s", "1", "-e", "5", "-a")):
            subprocess.run(["blender", "-b", "-noaudio", *words], check=True, capture_output=True)
        said = first.run("render", scene, "--frames", "5", "-o", "out", guard=600).err
        expect("5 (5 of 5): done by p" in said, f"strips: {said}")
        equal(pixels(world.path("out/frame-000005.png")) == pixels(f"{folder}/alone-000005.png"), True, "the same picture")
        expect(pixels(f"{folder}/alone-000001.png") != pixels(f"{folder}/alone-000005.png"), "the cloth falls")
