// What a film needs, as the Blenders of several years say it. tests/blender has their properties.
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/sandbox/folder.h"
#include "tools/task/render_list.h"

static char top[] = "/tmp/mycel-list-XXXXXX";

// The records' kinds, in their order.
static const char *kinds(const char *version, const char *scene, char out[16])
{
    char blend[64], baked[64];
    struct call call = {.out.quiet = true};
    struct render_list l;
    enum render_needs what;
    size_t count = 0;
    snprintf(blend, sizeof blend, "%s-%s.blend", version, scene);
    snprintf(baked, sizeof baked, "%s/baked", top);
    assert_int_equal(render_list_ask(&call, blend, top, baked, &l), 0);
    for (size_t at = 0; render_list_next(&l, &at, &what) && count < 15;) out[count++] = (char)what;
    out[count] = 0;
    render_list_free(&l);
    return out;
}

static void every_blender_is_understood(void **state)
{
    static const char *const versions[] = {"3.4", "4.2", "5.0"};
    char out[16];
    for (size_t i = 0; i < sizeof versions / sizeof *versions; i++) {
        assert_string_equal(kinds(versions[i], "plain", out), "RS");       // its frames can be made in strips
        assert_string_equal(kinds(versions[i], "blind", out), "RES");      // it has no camera ..
        assert_string_equal(kinds(versions[i], "blind nodes", out), "R");  // .. and needs none
        assert_string_equal(kinds(versions[i], "blind cut", out), "R");
        assert_string_equal(kinds(versions[i], "blind sound", out), "RESF");
        assert_string_equal(kinds(versions[i], "sound", out), "RSF");
        assert_string_equal(kinds(versions[i], "nodes", out), "R");
        assert_string_equal(kinds(versions[i], "fine", out), "R");
    }
    assert_string_equal(kinds("4.2", "zone", out), "RSE");  // can be baked into a folder alone
    assert_string_equal(kinds("5.0", "zone", out), "RSB");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_blender_is_understood)};
    char path[8192], folder[4096];
    if (!mkdtemp(top) || !realpath("tests/blender", folder)) return 1;
    snprintf(path, sizeof path, "%s:%s", folder, getenv("PATH"));
    setenv("PATH", path, 1);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    folder_remove(top);
    return failed;
}
