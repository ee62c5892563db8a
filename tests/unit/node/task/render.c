// A film's program: what is made is known again, and nothing else passes for one.
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "node/task/film/blender.h"
#include "node/task/film/render_places.h"
#include "node/sandbox/folder.h"

static uint8_t bytes[8192];

static struct slice joined(const char *const *words)
{
    size_t used = 0;
    for (; *words; words++) {
        memcpy(bytes + used, *words, strlen(*words) + 1);
        used += strlen(*words) + 1;
    }
    return (struct slice){bytes, used};
}

static size_t words_of(const char **words, const char *file, enum render_device device)
{
    return render_words(words,
                        &(struct render_film){.file = file, .version = "3.4.1", .cut = "21/4", .device = device});
}

static void only_a_film_is_one(void **state)
{
    const char *words[RENDER_WORDS + 2] = {0};
    struct render_film f;
    for (int d = RENDER_CPU; d < RENDER_DEVICES; d++) {
        const size_t count = words_of(words, "film/a b/ring.blend", (enum render_device)d);
        assert_true(render_film_read(joined(words), &f));
        assert_string_equal(f.file, "film/a b/ring.blend");
        assert_string_equal(f.version, "3.4.1");
        assert_int_equal(f.device, d);
        assert_string_equal(f.cut, "21/4");
        for (size_t i = 0; i < count; i++) {  // one word is another's
            const char *kept = words[i];
            words[i] = "-P";
            assert_false(render_film_read(joined(words), &f));
            words[i] = kept;
        }
        words[count] = "more";
        words[count + 1] = NULL;
        assert_false(render_film_read(joined(words), &f));
        words[count - 1] = NULL;
        assert_false(render_film_read(joined(words), &f));
    }
    static const char *const files[] = {"film/../x", "film/", "film//x", "x", "/"};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        (void)words_of(words, files[i], RENDER_CPU);
        assert_false(render_film_read(joined(words), &f));
    }
    assert_false(render_film_read((struct slice){0}, &f));
}

// Twenty whole frames, and two in four strips each.
static void frames_in_strips(void **state)
{
    static const char *const wrong[] = {"", "21", "21/", "/4", "21/0", "21/257", "021/4", "21/4 ", "-1/4", "21/x"};
    struct render_cut cut;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) assert_false(render_cut_read(wrong[i], &cut));
    assert_true(render_cut_read("21/4", &cut));
    for (uint64_t number = 1; number <= 28; number++) {
        const struct render_part p = render_part_of(&cut, number);
        assert_int_equal(p.strips, number < 21 ? 1 : 4);
        assert_int_equal(p.frame, number < 21 ? number : number < 25 ? 21 : 22);
        assert_int_equal(p.strip, number < 21 ? 0 : (number - 21) % 4);
    }
    const char *words[RENDER_WORDS + 1];
    char title[64];
    (void)words_of(words, "/home/anna/ring.blend", RENDER_CPU);
    assert_true(render_title(joined(words), 1, 28, title, sizeof title));
    assert_string_equal(title, "render ring.blend, frames 1-22");
    assert_true(render_title(joined(words), 21, 4, title, sizeof title));
    assert_string_equal(title, "render ring.blend, frame 21");
    assert_false(render_title((struct slice){(const uint8_t *)"blender", 8}, 1, 1, title, sizeof title));
}

static void what_blender_has(void **state)
{
    struct blender b = {.version = "4.10.11", .computes = {true, true, true, true}}, read;
    char name[BLENDER_NAME_SIZE];
    blender_name(&b, name);
    assert_string_equal(name, "Blender 4.10.11 CUDA OPTIX HIP");
    assert_true(blender_read(name, &read));
    assert_memory_equal(&read, &b, sizeof b);
    b.computes[RENDER_CUDA] = b.computes[RENDER_OPTIX] = false;
    blender_name(&b, name);
    assert_true(blender_read(name, &read));
    assert_memory_equal(&read, &b, sizeof b);
    assert_true(blender_read("Blender 3.4.1", &read));  // as older peers say it
    assert_false(read.computes[RENDER_HIP]);
    assert_false(blender_read("4 cpus", &read));
    assert_false(blender_read("Blender", &read));
    assert_false(blender_read(BLENDER_SOUGHT, &read));
}

// What is sent is shown where it lay, but for what is the system's there.
static void whole_paths(void **state)
{
    static const char *const allowed[] = {"/home/anna/a b/wood.png", "/mnt/x", "/tmp/x/y", "/usr/share/fonts/x.ttf"};
    static const char *const taken[] = {"/usr/lib/x.so", "/etc/passwd", "/proc/1/x",          "/task/x",
                                        "//x",           "home/x",      "/usr/share/fontsy/x"};
    static const char *const made[] = {"", "/film", "/film/home", "/film/tmp", "/film/tmp/a", "/film/etc", "/film/usr"};
    const char *words[RENDER_WORDS + 1];
    struct render_film f;
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++) {
        (void)words_of(words, allowed[i], RENDER_CPU);
        assert_true(render_film_read(joined(words), &f));
        assert_string_equal(f.file, allowed[i]);
    }
    for (size_t i = 0; i < sizeof taken / sizeof *taken; i++) {
        (void)words_of(words, taken[i], RENDER_CPU);
        assert_false(render_film_read(joined(words), &f));
    }
    char top[] = "/tmp/mycel-places-XXXXXX", path[128];
    struct render_places p;
    assert_non_null(mkdtemp(top));
    for (size_t i = 0; i < sizeof made / sizeof *made; i++) {
        snprintf(path, sizeof path, "%s%s", top, made[i]);
        assert_true(i == 0 || mkdir(path, 0700) == 0);
    }
    assert_true(render_places_find(&p, top));
    assert_int_equal(p.count, 2);
    const size_t home = strcmp(p.list[0].at, "/home") != 0;
    assert_string_equal(p.list[home].at, "/home");
    assert_string_equal(p.list[home].name, "film/home");
    assert_string_equal(p.list[!home].at, "/tmp/a");
    assert_string_equal(p.list[!home].name, "film/tmp/a");
    render_places_free(&p);
    folder_remove(top);
}

static void versions(void **state)
{
    char version[RENDER_VERSION_SIZE];
    assert_true(render_version_read("Blender 4.2.10 LTS\n\tbuild date", version));
    assert_string_equal(version, "4.2.10");
    assert_false(render_version_read("Blender", version));
    assert_false(render_version_read("Blender x", version));
    assert_int_equal(render_version_compare("3.4.1", "3.4"), 1);
    assert_int_equal(render_version_compare("4.2.10", "4.2.9"), 1);
    assert_int_equal(render_version_compare("3.10", "4.2"), -1);
    assert_int_equal(render_version_compare("3.4.0", "3.4"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_film_is_one), cmocka_unit_test(whole_paths),
                                       cmocka_unit_test(versions), cmocka_unit_test(frames_in_strips),
                                       cmocka_unit_test(what_blender_has)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
