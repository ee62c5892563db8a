#include "node/task/film/render.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/task/film/render_places.h"
#include "node/sandbox/pack.h"

enum { FILE_WORD = 4, LEAST_WORDS = 19, LAST_WORDS = 3 };  // VERSION CUT {}

static const char folder[] = "film/";

const char *const render_device_names[RENDER_DEVICES] = {"CPU", "CUDA", "OPTIX", "HIP"};

#define ON_GPUS(kind)                                                                            \
    "import bpy\n"                                                                               \
    "cycles = bpy.context.preferences.addons['cycles'].preferences\n"                            \
    "cycles.compute_device_type = '" kind "'\n"                                                  \
    "(cycles.refresh_devices if hasattr(cycles, 'refresh_devices') else cycles.get_devices)()\n" \
    "for device in cycles.devices:\n"                                                            \
    "    device.use = device.type == '" kind "'\n"                                               \
    "if not any(device.use for device in cycles.devices):\n"                                     \
    "    raise RuntimeError('there is no GPU for " kind " here')\n"                              \
    "for scene in bpy.data.scenes:\n"                                                            \
    "    scene.cycles.device = 'GPU'\n"

static const char *const on_gpus[RENDER_DEVICES] = {NULL, ON_GPUS("CUDA"), ON_GPUS("OPTIX"), ON_GPUS("HIP")};

static size_t add(const char **words, size_t count, const char *const *more)
{
    for (; *more; more++) words[count++] = *more;
    words[count] = NULL;
    return count;
}

// `edge` rounds to a boundary between two rows.
#define MAKE_PART                                                                                \
    "import bpy, sys\n"                                                                          \
    "cut, number = sys.argv[-2:]\n"                                                              \
    "first, strips = map(int, cut.split('/'))\n"                                                 \
    "scene = bpy.context.scene\n"                                                                \
    "render = scene.render\n"                                                                    \
    "def make(number):\n"                                                                        \
    "    frame, strip = number, 0\n"                                                             \
    "    if strips > 1:\n"                                                                       \
    "        if number >= first:\n"                                                              \
    "            frame, strip = first + (number - first) // strips, (number - first) % strips\n" \
    "        rows = render.resolution_y * render.resolution_percentage // 100\n"                 \
    "        def edge(k):\n"                                                                     \
    "            return (rows * k // strips + .25) / rows if 0 < k < strips else k / strips\n"   \
    "        render.use_border = number >= first\n"                                              \
    "        render.border_min_x, render.border_max_x = 0, 1\n"                                  \
    "        render.border_min_y, render.border_max_y = edge(strip), edge(strip + 1)\n"          \
    "    scene.frame_start = scene.frame_end = frame\n"                                          \
    "    bpy.ops.render.render(animation=True)\n"

// A task's script, whose last word is a part's number. Members compare each byte of it, so its unused `else` stays.
static const char script[] = MAKE_PART "if number != '-':\n"
                                       "    make(int(number))\n"
                                       "else:\n"
                                       "    made = open('/tmp/made', 'w')\n"
                                       "    for number in open('/tmp/numbers'):\n"
                                       "        make(int(number))\n"
                                       "        made.write(number)\n"
                                       "        made.flush()\n";
static const char worker_script[] =
    MAKE_PART "calls, answers = open('/tmp/calls', 'rb'), open('/tmp/answers', 'wb', 0)\n"
              "for head in iter(lambda: calls.read(5), b''):\n"
              "    make(int(calls.read(head[0])))\n"
              "    answers.write(bytes([0, 0, 0, 0, 1]))\n";

static size_t all_words(const char **words, const struct render_film *f, const char *code, const char *number)
{
    size_t count =
        add(words, 0,
            (const char *const[]){"blender", "-b", "--disable-autoexec", "-noaudio", f->file, "-o",
                                  "/task/frame-######", "-F", "PNG", "-x", "1", "--python-exit-code", "1", NULL});
    if (f->device != RENDER_CPU)
        count = add(words, count, (const char *const[]){"--python-expr", on_gpus[f->device], NULL});
    return add(words, count, (const char *const[]){"--python-expr", code, "--", f->version, f->cut, number, NULL});
}

size_t render_words(const char *words[RENDER_WORDS + 1], const struct render_film *f)
{
    return all_words(words, f, script, "{}");
}

void render_many_words(const char *words[RENDER_WORDS + 1], const struct render_film *f)
{
    (void)all_words(words, f, worker_script, "-");
}

// ---- frames in strips ----

void render_cut_write(char out[RENDER_CUT_SIZE], const struct render_cut *cut)
{
    snprintf(out, RENDER_CUT_SIZE, "%llu/%u", (unsigned long long)cut->first, cut->strips);
}

bool render_cut_read(const char *text, struct render_cut *cut)
{
    char again[RENDER_CUT_SIZE], *end;
    cut->first = strtoull(text, &end, 10);
    cut->strips = *end == '/' ? (uint32_t)strtoul(end + 1, NULL, 10) : 0;
    render_cut_write(again, cut);
    return strcmp(again, text) == 0 && cut->first <= INT32_MAX && cut->strips > 0 && cut->strips <= RENDER_STRIPS_MAX;
}

struct render_part render_part_of(const struct render_cut *cut, uint64_t number)
{
    if (cut->strips == 1 || number < cut->first) return (struct render_part){number, 0, 1};
    const uint64_t past = number - cut->first;
    return (struct render_part){cut->first + past / cut->strips, (uint32_t)(past % cut->strips), cut->strips};
}

bool render_title(struct slice program, uint64_t first, uint32_t parts, char *out, size_t size)
{
    struct render_film f;
    struct render_cut cut;
    if (!render_film_read(program, &f) || !render_cut_read(f.cut, &cut)) return false;
    const uint64_t from = render_part_of(&cut, first).frame, to = render_part_of(&cut, first + parts - 1).frame;
    const int used = snprintf(out, size, "render %s, frame%s %llu", strrchr(f.file, '/') + 1, from == to ? "" : "s",
                              (unsigned long long)from);
    if (from != to && used >= 0 && (size_t)used < size)
        snprintf(out + used, size - (size_t)used, "-%llu", (unsigned long long)to);
    return true;
}

static bool is_version(const char *text)
{
    return *text >= '0' && *text <= '9' && strlen(text) < RENDER_VERSION_SIZE && !text[strspn(text, "0123456789.")];
}

static bool is_file(const char *word)
{
    if (word[0] == '/') return render_place_allowed(word) && pack_path_stays_inside(word + 1);
    return strncmp(word, folder, strlen(folder)) == 0 && pack_path_stays_inside(word);
}

bool render_film_read(struct slice program, struct render_film *out)
{
    const char *words[RENDER_WORDS], *made[RENDER_WORDS + 1];
    size_t count = 0;
    for (size_t at = 0; at < program.size; at += strlen(words[count++]) + 1) {
        if (count == RENDER_WORDS) return false;
        words[count] = (const char *)program.data + at;
    }
    if (count < LEAST_WORDS || !is_file(words[FILE_WORD])) return false;
    const char **last = &words[count - LAST_WORDS];
    struct render_cut cut;
    if (!is_version(last[0]) || !render_cut_read(last[1], &cut)) return false;
    *out = (struct render_film){.file = words[FILE_WORD], .version = last[0], .cut = last[1]};
    for (; out->device < RENDER_DEVICES; out->device++) {
        size_t same = 0;
        if (render_words(made, out) != count) continue;
        while (same < count && strcmp(words[same], made[same]) == 0) same++;
        if (same == count) return true;
    }
    return false;
}

bool render_version_read(const char *said, char version[RENDER_VERSION_SIZE])
{
    static const char name[] = "Blender ";
    const char *at = strstr(said, name);
    if (!at) return false;
    at += strlen(name);
    snprintf(version, RENDER_VERSION_SIZE, "%.*s", (int)strspn(at, "0123456789."), at);
    return is_version(version);
}

int render_version_compare(const char *a, const char *b)
{
    while (*a || *b) {
        char *end_a, *end_b;
        const unsigned long x = strtoul(a, &end_a, 10), y = strtoul(b, &end_b, 10);
        if (x != y) return x < y ? -1 : 1;
        a = end_a + (*end_a == '.');
        b = end_b + (*end_b == '.');
        if ((end_a == a && *a) || (end_b == b && *b)) break;  // not a number
    }
    return 0;
}
