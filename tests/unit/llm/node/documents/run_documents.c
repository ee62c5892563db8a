// Documents of runs: what was stored is searched with its files' names, and an object that another member made up has
// nothing to say.
#include "llm/node/documents/run_documents.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "unit_test.h"

#include "llm/node/documents/text_set.h"
#include "node/store/shared_store.h"
#include "mesh/store/object.h"

static const char documents[] = "mycldocs\1\5\0\0\0Hens.\3\0\0\0\0\1\4\0\0\0Cows\3\0\0\0\0";
enum { SIZE = sizeof documents - 1, FIRST = 8 + 10 + 5 };

struct fixture {
    char dir[64];
    struct shared_store store;
    struct home home;
};

static int set_up(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    snprintf(f->dir, sizeof f->dir, "/tmp/mycel-documents-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    snprintf(f->store.path, sizeof f->store.path, "%s/store", f->dir);
    pthread_mutex_init(&f->store.mutex, NULL);
    assert_int_equal(store_open(&f->store.store, f->store.path, NULL), CORE_ERR_OK);
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    store_close(f->store.store);
    nftw(f->dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    free(f);
    return 0;
}

static void a_runs_files_are_searched(void **state)
{
    struct fixture *f = *state;
    struct run_spec spec = {.searched = true};
    FILE *file = tmpfile();
    assert_non_null(file);
    assert_int_equal(fwrite(documents, 1, SIZE, file), SIZE);
    assert_int_equal(fflush(file), 0);
    json_t *files = json_pack("[{s:s, s:i}, {s:s, s:i}]", "name", "/home/ann/hens.md", "bytes", FIRST, "name",
                              "cows.md", "bytes", SIZE - FIRST);
    assert_int_equal(run_documents_store(&f->store, fileno(file), SIZE, files, &spec.documents), CORE_ERR_OK);
    json_t *sources = run_documents_sources(&f->home, &f->store, &spec);
    assert_int_equal(json_array_size(sources), 2);
    assert_string_equal(json_string_value(json_object_get(json_array_get(sources, 0), "name")), "hens.md");
    struct text_set *t = text_set_new(&f->home, sources, &(struct stat){0}, CUTTING_NEWEST);
    assert_non_null(t);
    assert_int_equal(text_set_read(t, &f->home, &f->store, -1), CORE_ERR_OK);
    assert_int_equal(t->passages.count, 2);
    const struct passage *second = &t->passages.items[1];
    assert_string_equal(t->sources[second->source].name, "cows.md");
    assert_memory_equal(second->text.data, "Cows", 4);
    text_set_free(t);
    json_decref(sources);
    spec.searched = false;
    sources = run_documents_sources(&f->home, &f->store, &spec);
    assert_int_equal(json_array_size(sources), 0);
    json_decref(sources);
    json_decref(files);
    fclose(file);
}

static void made_up_objects_have_none(void **state)
{
    static const char *const lists[] = {
        "",
        "{}",
        "[1]",
        "[{\"name\":\"a\"}]",
        "[{\"name\":\"a\",\"bytes\":-1}]",
        "[{\"name\":\"a\",\"bytes\":36}]",
        "[{\"name\":\"a\",\"bytes\":38}]",
        "[{\"name\":\"a\",\"bytes\":9223372036854775807},{\"name\":\"b\",\"bytes\":9223372036854775807}]",
        "[{\"name\":7,\"bytes\":37}]",
    };
    struct fixture *f = *state;
    for (size_t i = 0; i <= sizeof lists / sizeof *lists; i++) {
        struct run_spec spec = {.searched = true};
        const bool whole = i < sizeof lists / sizeof *lists;  // the last one has no list at all
        const struct slice parts[] = {{(const uint8_t *)documents, SIZE},
                                      {(const uint8_t *)(whole ? lists[i] : ""), whole ? strlen(lists[i]) : 0}};
        assert_int_equal(object_put(f->store.store, parts, whole ? 2 : 1, &spec.documents), CORE_ERR_OK);
        json_t *sources = run_documents_sources(&f->home, &f->store, &spec);
        if (json_array_size(sources)) fail_msg("list %zu", i);
        json_decref(sources);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_runs_files_are_searched, set_up, tear_down),
        cmocka_unit_test_setup_teardown(made_up_objects_have_none, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
