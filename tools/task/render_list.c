#include "tools/task/render_list.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/cli/spawn.h"

enum { SAID = 4096, NOT_THERE = 127, LIST_MOST = 64 << 20 };

// Run by Blender, scripts of the file's own being off; its words are the list's path and the copy's. A sequence is
// named by one of its files; a baked cache is a folder. Physics that aren't baked depend on the frames that were made
// before, so they are baked into memory, and go along in a copy of the file.
static const char lister[] =
    "import bpy, glob, os, re, sys\n"
    "out, copy = open(sys.argv[-2], 'wb'), sys.argv[-1]\n"
    "seen, d, scene = set(), bpy.data, bpy.context.scene\n"
    "render = scene.render\n"
    "def tell(kind, text):\n"
    "    out.write(kind + os.fsencode(text) + b'\\0')\n"
    "def place(x):\n"
    "    return os.path.normpath(bpy.path.abspath(x.filepath, library=x.library))\n"
    "many = {place(x) for x in [*d.images, *d.movieclips] if x.source in ('SEQUENCE', 'TILED')}\n"
    "many |= {place(x) for x in [*d.volumes, *d.cache_files] if x.is_sequence}\n"
    "def files(path):\n"
    "    if path in many:\n"
    "        folder, name = os.path.split(path)\n"
    "        name = re.sub(r'<UDIM>|<UVTILE>|\\d+(?=\\D*$)', '*', glob.escape(name))\n"
    "        return glob.glob(os.path.join(glob.escape(folder), name))\n"
    "    if os.path.isdir(path):\n"
    "        return [os.path.join(at, name) for at, _, names in os.walk(path) for name in names]\n"
    "    return [path] if os.path.isfile(path) else []\n"
    "def add(raw, path):\n"
    "    path = os.path.normpath(path)\n"
    "    found = files(path)\n"
    "    if not found and path not in seen:\n"
    "        tell(b'M', path)\n"
    "        seen.add(path)\n"
    "    for name in found:\n"
    "        if name not in seen:\n"
    "            tell(b'F', name)\n"
    "        seen.add(name)\n"
    "    if found and not raw.startswith('//'):\n"
    "        tell(b'A', path)\n"
    "def physics():\n"
    "    for o in scene.objects:\n"
    "        for m in o.modifiers:\n"
    "            if m.type in ('CLOTH', 'SOFT_BODY'):\n"
    "                yield o, m.point_cache\n"
    "            if m.type == 'DYNAMIC_PAINT' and m.canvas_settings:\n"
    "                yield from ((o, s.point_cache) for s in m.canvas_settings.canvas_surfaces)\n"
    "        for s in o.particle_systems:\n"
    "            if s.settings.type == 'EMITTER' or s.use_hair_dynamics:\n"
    "                yield o, s.point_cache\n"
    "    if scene.rigidbody_world:\n"
    "        yield scene, scene.rigidbody_world.point_cache\n"
    "def simulates(tree):\n"
    "    return any(n.bl_idname == 'GeometryNodeSimulationOutput' or getattr(n, 'node_tree', 0) and "
    "simulates(n.node_tree)\n"
    "               for n in tree.nodes)\n"
    "def simulations():\n"  // of geometry nodes, not baked
    "    for o in scene.objects:\n"
    "        for m in o.modifiers:\n"
    "            if m.type != 'NODES' or o.library or not (m.node_group and simulates(m.node_group)):\n"
    "                continue\n"
    "            own = [b.directory for b in getattr(m, 'bakes', ()) if b.use_custom_path]\n"
    "            own += [getattr(m, 'bake_directory', ''), getattr(m, 'simulation_bake_directory', '')]\n"
    "            own = [p for p in own if p and os.path.isdir(bpy.path.abspath(p))]\n"
    "            if own:\n"
    "                [add(p, bpy.path.abspath(p)) for p in own]\n"
    "            elif hasattr(m, 'bake_target'):\n"
    "                yield o, m\n"
    "            else:\n"  // only into a folder beside the file: for the artist to do
    "                tell(b'E', \"the simulation of '%s' isn't baked\" % o.name)\n"
    "tell(b'R', '%.6g' % (render.fps / render.fps_base))\n"
    "cuts = render.use_sequencer and scene.sequence_editor\n"
    "cuts = cuts and (getattr(cuts, 'strips', None) or getattr(cuts, 'sequences', None)) or ()\n"
    "nodes = scene.compositing_node_group if hasattr(scene, 'compositing_node_group') else scene.use_nodes\n"
    "others = any(s.type != 'SOUND' for s in cuts) or render.use_compositing and nodes\n"
    "if not (scene.camera or others or any(m.camera for m in scene.timeline_markers)):\n"
    "    tell(b'E', \"its scene '%s' has no camera\" % scene.name)\n"
    "def alone():\n"  // whether each pixel is computed by itself, and the scene made ready in no time
    "    c = scene.cycles\n"
    "    return not (others or render.use_border or render.use_multiview or render.use_stamp or render.use_freestyle\n"
    "                or c.use_denoising or c.use_adaptive_sampling\n"
    "                or getattr(c, 'feature_set', 'SUPPORTED') != 'SUPPORTED'\n"
    "                or c.rolling_shutter_type != 'NONE' or getattr(c, 'use_guiding', 0) or getattr(c, 'time_limit', "
    "0)\n"
    "                or getattr(c, 'auto_scrambling_distance', 0) or getattr(c, 'scrambling_distance', 1) != 1\n"
    "                or any(o.type in ('GPENCIL', 'GREASEPENCIL') for o in scene.objects)\n"
    "                or any(getattr(m, 'use_adaptive_subdivision', 0) for o in scene.objects for m in o.modifiers)\n"
    "                or sum(len(m.vertices) for m in d.meshes) > 1000000)\n"
    "if render.engine == 'CYCLES' and alone():\n"
    "    tell(b'S', str(render.resolution_y * render.resolution_percentage // 100))\n"
    "for o in scene.objects:\n"
    "    for m in o.modifiers:\n"
    "        if m.type == 'FLUID' and m.fluid_type == 'DOMAIN':\n"
    "            cache = bpy.path.abspath(m.domain_settings.cache_directory, library=o.library)\n"
    "            if not glob.glob(os.path.join(glob.escape(cache), 'data', '*')):\n"
    "                tell(b'E', \"the fluid of '%s' isn't baked\" % o.name)\n"
    "names = bpy.utils.blend_paths(absolute=False, packed=False), bpy.utils.blend_paths(absolute=True, packed=False)\n"
    "for raw, path in zip(*names):\n"
    "    if path and not path.startswith('<') and '/datafiles/assets/brushes/' not in path:\n"  // Blender's own, to
                                                                                                // draw
    "        add(raw, path)\n"
    "for blend in [d.filepath, *map(place, d.libraries)]:\n"
    "    baked = os.path.join(os.path.dirname(blend), 'blendcache_' + os.path.splitext(os.path.basename(blend))[0])\n"
    "    if os.path.isdir(baked):\n"
    "        add('//', baked)\n"
    "loose = [c for o, c in physics() if not (c.is_baked or c.use_external or o.library)]\n"
    "zones = [*simulations()]\n"
    "newest = max(map(os.path.getmtime, filter(os.path.exists, [d.filepath, *map(place, d.libraries)])))\n"
    "if (loose or zones) and not (os.path.exists(copy) and os.path.getmtime(copy) >= newest):\n"
    "    for c in loose:\n"
    "        if c.use_disk_cache:\n"  // to say so again of rigid bodies ends Blender 3.4
    "            c.use_disk_cache = False\n"
    "    if loose:\n"
    "        bpy.ops.ptcache.bake_all(bake=True)\n"
    "    for o, m in zones:\n"
    "        m.bake_target = 'PACKED'\n"
    "    if zones:\n"
    "        with bpy.context.temp_override(active_object=o, object=o):\n"
    "            bpy.ops.object.simulation_nodes_cache_bake(selected=False)\n"
    "    bpy.ops.wm.save_as_mainfile(filepath=copy, copy=True, relative_remap=False)\n"
    "if loose or zones:\n"
    "    tell(b'B', bpy.app.version_string)\n"
    "out.close()\n";

static bool read_list(const char *path, struct render_list *l)
{
    struct stat st;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    const bool fits = fstat(fd, &st) == 0 && st.st_size < LIST_MOST;
    l->bytes = fits ? calloc(1, (size_t)st.st_size + 1) : NULL;
    const ssize_t got = l->bytes ? read(fd, l->bytes, (size_t)st.st_size) : -1;
    l->size = got > 0 ? (size_t)got : 0;
    close(fd);
    return l->size > 0;
}

static int refuse(struct call *call, enum core_err err, const char *blend, const char *why)
{
    output_error(&call->out, core_error_name(err), "Blender cannot list what '%s' needs: %s", blend, why);
    return core_error_exit(err);
}

// The last line of Blender's output that begins with "Error: "; the whole output if there is none.
static const char *trouble(char *said)
{
    static const char mark[] = "Error: ";
    char *found = NULL;
    for (char *at = said; (at = strstr(at, mark)); at += strlen(mark)) found = at;
    if (!found) return said;
    found[strcspn(found, "\n")] = 0;
    return found + strlen(mark);
}

// Where Blender keeps its scripts compiled, since the system's may keep none: a start takes half as long.
static void scripts_variable(char out[PATH_MAX])
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    const bool own = cache && cache[0] == '/';
    const int n = snprintf(out, PATH_MAX, "PYTHONPYCACHEPREFIX=%s%s/mycel/scripts",
                           own    ? cache
                           : home ? home
                                  : "",
                           own ? "" : "/.cache");
    if (n >= PATH_MAX || (!own && !home)) *(strchr(out, '=') + 1) = 0;  // counts as unset
}

int render_list_ask(struct call *call, const char *blend, const char *folder, const char *baked, struct render_list *l)
{
    char path[PATH_MAX], said[SAID], scripts[PATH_MAX];
    struct spawn s;
    scripts_variable(scripts);
    *l = (struct render_list){0};
    if (snprintf(path, sizeof path, "%s/list", folder) >= (int)sizeof path)
        return refuse(call, CORE_ERR_TOO_LARGE, blend, "the name of ${TMPDIR:-/var/tmp} is too long");
    const char *words[] = {"env",
                           scripts,
                           "blender",
                           "-b",
                           "--disable-autoexec",
                           "-noaudio",
                           blend,
                           "--python-exit-code",
                           "3",
                           "--python-expr",
                           lister,
                           "--",
                           path,
                           baked,
                           NULL};
    enum core_err err = spawn_start(&s, words[0], (char *const *)words, "");
    if (err) return refuse(call, err, blend, core_error_text(err));
    const int status = spawn_wait(&s, said, sizeof said);
    if (status == NOT_THERE && access(path, F_OK))
        return refuse(call, CORE_ERR_USAGE, blend, "install Blender on this machine, which lists the scene's files");
    return status || !read_list(path, l) ? refuse(call, CORE_ERR_USAGE, blend, trouble(said)) : 0;
}

void render_list_free(struct render_list *l)
{
    free(l->bytes);
    *l = (struct render_list){0};
}

const char *render_list_next(const struct render_list *l, size_t *at, enum render_needs *what)
{
    if (*at >= l->size) return NULL;
    const char *record = l->bytes + *at;
    *at += strlen(record) + 1;
    *what = (enum render_needs) * record;
    return record + (*record != 0);
}
