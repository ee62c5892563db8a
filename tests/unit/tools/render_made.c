// Whether frames belong to what a film is now.
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/sandbox/folder.h"
#include "tools/task/render_made.h"

enum { ROOM = 256, FILES = 8 };
static char top[] = "/tmp/mycel-made-XXXXXX";

static const char *in_top(const char *name, char path[ROOM])
{
    snprintf(path, ROOM, "%s/%s", top, name);
    return path;
}

static void put(const char *name, const char *text)
{
    char path[ROOM];
    FILE *file = fopen(in_top(name, path), "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

// What Blender would list: files of `top`, and those that aren't there.
static struct render_list list_of(const char *const *names)
{
    static char bytes[FILES * ROOM];
    struct render_list l = {.bytes = bytes};
    char path[ROOM];
    for (; *names; names++) {
        const bool here = !access(in_top(*names, path), F_OK);
        l.size += (size_t)snprintf(bytes + l.size, sizeof bytes - l.size, "%c%s", here ? 'F' : 'M', path) + 1;
    }
    bytes[l.size] = 0;
    return l;
}

static struct render_made made_of(const char *const *names, const struct render_made *before)
{
    static const struct render_made none;
    static char blend[ROOM];
    struct render_made m;
    const struct render_list l = list_of(names);
    assert_int_equal(render_made_of(&m, in_top("ring.blend", blend), &l, before ? before : &none), 0);
    return m;
}

// The last part of the file's name, "-" for none; a question mark before one that is gone.
static const char *news(const struct render_made *before, const char *const *names, char out[ROOM])
{
    bool gone;
    struct render_made now = made_of(names, before);
    const char *path = render_made_changed(before, &now, &gone);
    snprintf(out, ROOM, "%s%s", gone ? "?" : "", path ? strrchr(path, '/') + 1 : "-");
    render_made_free(&now);
    return out;
}

static void what_is_new(void **state)
{
    static const char *const names[] = {"wood", "sky 1", "iron", NULL}, *const more[] = {"new", "wood", "sky 1", "iron",
                                                                                         NULL};
    char out[ROOM], from[ROOM], to[ROOM];
    put("ring.blend", "BLENDER");
    put("wood", "oak");
    put("sky 1", "blue");
    struct render_made first = made_of(names, NULL), m;
    snprintf(first.by, sizeof first.by, "3.4.1+CUDA");
    snprintf(first.rate, sizeof first.rate, "12.5");
    first.first = 3;
    first.last = 48;
    assert_int_equal(render_made_write(&first, top), 0);
    render_made_read(&m, top);
    assert_string_equal(m.by, "3.4.1+CUDA");
    assert_string_equal(m.rate, "12.5");
    assert_int_equal(m.first, 3);
    assert_int_equal(m.last, 48);
    assert_int_equal(m.count, 4);
    assert_string_equal(news(&m, names, out), "-");
    put("wood", "oak");  // again, with another time
    put("new", "grown");
    assert_string_equal(news(&m, more, out), "-");
    put("iron", "rust");  // it wasn't there
    assert_string_equal(news(&m, names, out), "iron");
    unlink(in_top("iron", from));
    put("wood", "elm");
    assert_string_equal(news(&m, names, out), "wood");
    unlink(in_top("wood", from));
    assert_string_equal(news(&m, names, out), "?wood");
    put("wood", "oak");
    put("ring.blend", "BLENDER 2");
    assert_string_equal(news(&m, names, out), "ring.blend");
    put("ring.blend", "BLENDER");
    // The project lies elsewhere.
    static const char *const moved[] = {"there/wood", "there/sky 1", NULL};
    assert_int_equal(mkdir(in_top("there", from), 0700), 0);
    assert_int_equal(rename(in_top("wood", from), in_top("there/wood", to)), 0);
    assert_int_equal(rename(in_top("sky 1", from), in_top("there/sky 1", to)), 0);
    assert_string_equal(news(&m, moved, out), "-");
    render_made_free(&first);
    render_made_free(&m);
}

// As older programs wrote it, and what nobody wrote.
static void what_others_wrote(void **state)
{
    struct render_made m;
    put(".blender", "3.4.1 24\n");
    render_made_read(&m, top);
    assert_string_equal(m.by, "3.4.1");
    assert_string_equal(m.rate, "24");
    assert_int_equal(m.count, 0);
    render_made_free(&m);
    static const char *const odd[] = {"", "\n", "3.4.1 24\n1-2\nxyz 1 2 /a", "3.4.1 24\n1-2\n- 1",
                                      "3.4.1 24\n1-2\n- 0 0 "};
    for (size_t i = 0; i < sizeof odd / sizeof *odd; i++) {
        put(".blender", odd[i]);
        render_made_read(&m, top);
        assert_int_equal(m.count, 0);
        render_made_free(&m);
    }
}

static void written_to_meanwhile(void **state)
{
    static const char *const names[] = {"wood", NULL};
    char new[ROOM], path[ROOM];
    put("ring.blend", "BLENDER");
    put("wood", "oak");
    struct render_made m = made_of(names, NULL);
    assert_null(render_made_touched(&m));
    put("wood", "oak");  // the same
    assert_null(render_made_touched(&m));
    put("new", "elm");  // what was linked from there is still the old one
    assert_int_equal(rename(in_top("new", new), in_top("wood", path)), 0);
    assert_null(render_made_touched(&m));
    render_made_free(&m);
    m = made_of(names, NULL);
    put("wood", "fir");
    assert_string_equal(render_made_touched(&m), path);
    render_made_free(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_new),
        cmocka_unit_test(what_others_wrote),
        cmocka_unit_test(written_to_meanwhile),
    };
    if (!mkdtemp(top)) return 1;
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    folder_remove(top);
    return failed;
}
