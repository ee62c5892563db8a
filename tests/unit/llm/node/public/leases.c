// Leases delete a public run's objects when their rounds are over and never earlier, and offers name only their chunks.
#include "llm/node/public/leases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test_folder.h"
#include "unit_test.h"
#include "llm/node/public/offered_objects.h"

struct fixture {
    struct home home;
    struct shared_store store;
    struct lease_book book;
    struct leases one, other;
};

static const struct core_hash run_one = {{1}}, run_other = {{2}};
static const _Atomic bool never;

static int set_up(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    snprintf(f->home.path, sizeof f->home.path, "/tmp/mycel-leases-XXXXXX");
    if (!mkdtemp(f->home.path)) return 1;
    home_file(&f->home, "store", f->store.path);
    pthread_mutex_init(&f->store.mutex, NULL);
    f->book = (struct lease_book){&f->home, &f->store, NULL};
    return store_open(&f->store.store, f->store.path, NULL) || leases_open(&f->one, &f->book, &run_one) ||
           leases_open(&f->other, &f->book, &run_other);
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    leases_close(&f->one);
    leases_close(&f->other);
    store_close(f->store.store);
    test_folder_remove(f->home.path);
    free(f);
    return 0;
}

static struct slice text(const char *t)
{
    return (struct slice){(const uint8_t *)t, strlen(t)};
}

static struct core_hash put(struct leases *l, const char *first, const char *second, uint64_t until)
{
    const struct slice parts[] = {text(first), text(second)};
    struct core_hash root;
    assert_int_equal(leases_put(l, parts, 2, until, &root), CORE_ERR_OK);
    return root;
}

static bool has_chunk(struct fixture *f, const char *t)
{
    const struct core_hash hash = hash_leaf(t, strlen(t));
    return store_has_size(f->store.store, &hash, strlen(t));
}

static void sweep(struct leases *l, uint64_t round)
{
    assert_int_equal(leases_sweep(l, round, &never), CORE_ERR_OK);
}

static void an_object_has_the_stores_root(void **state)
{
    struct fixture *f = *state;
    enum { SIZE = 2 * STORE_CHUNK_SIZE + 5 };
    uint8_t *bytes = malloc(SIZE);
    for (size_t i = 0; i < SIZE; i++) bytes[i] = (uint8_t)(i % 251);
    const struct slice parts[] = {{bytes, SIZE}, {bytes, 0}, {bytes + 1, STORE_CHUNK_SIZE}};
    struct core_hash leased, plain;
    assert_int_equal(leases_put(&f->one, parts, 3, 1, &leased), CORE_ERR_OK);
    assert_true(shared_store_has(&f->store, &leased));
    assert_int_equal(object_put(f->store.store, parts, 3, &plain), CORE_ERR_OK);
    assert_true(hash_equal(&leased, &plain));
    free(bytes);
}

static void the_longest_lease_counts_also_after_a_restart(void **state)
{
    struct fixture *f = *state;
    const struct core_hash brief = put(&f->one, "shared", "brief", 3), decided = put(&f->one, "shared", "decided", 3);
    assert_int_equal(leases_take(&f->one, &decided, LEASE_FOR_GOOD), CORE_ERR_OK);
    assert_int_equal(leases_take(&f->one, &decided, 2), CORE_ERR_OK);
    leases_shorten(&f->one, &decided, 0);
    leases_close(&f->one);
    assert_int_equal(leases_open(&f->one, &f->book, &run_one), CORE_ERR_OK);
    sweep(&f->one, 3);
    assert_true(shared_store_has(&f->store, &brief));
    sweep(&f->one, 4);
    assert_false(has_chunk(f, "brief"));
    assert_true(shared_store_has(&f->store, &decided));
    sweep(&f->one, UINT64_MAX);
    assert_false(has_chunk(f, "shared"));
    assert_false(object_pinned(f->store.store, &decided));
}

static void an_object_stays_for_another_run(void **state)
{
    struct fixture *f = *state;
    const struct core_hash root = put(&f->one, "data", "held out", LEASE_OF_INPUT);
    assert_int_equal(leases_take(&f->other, &root, 5), CORE_ERR_OK);
    sweep(&f->one, UINT64_MAX);
    assert_true(shared_store_has(&f->store, &root));
    sweep(&f->other, 6);
    assert_false(has_chunk(f, "data"));
}

// Two guests may name any root as their update.
static void a_strangers_root_deletes_nothing_of_the_owner(void **state)
{
    struct fixture *f = *state;
    const struct slice part = text("the next run's data");
    struct core_hash root;
    assert_int_equal(object_put(f->store.store, &part, 1, &root), CORE_ERR_OK);
    assert_int_equal(object_pin(f->store.store, &root), CORE_ERR_OK);
    assert_int_equal(leases_take(&f->one, &root, 1), CORE_ERR_OK);
    sweep(&f->one, UINT64_MAX);
    assert_true(shared_store_has(&f->store, &root));
}

static void offers_follow_their_objects(void **state)
{
    struct fixture *f = *state;
    const struct core_hash roots[] = {put(&f->one, "shared", "old", 1), put(&f->one, "shared", "new", 1), {{9}}};
    const struct core_hash secret = put(&f->one, "an", "update", 1);
    const struct core_hash shared = hash_leaf("shared", 6), old = hash_leaf("old", 3), new = hash_leaf("new", 3);
    struct offered_objects o = {0};
    offered_objects_set(&o, &f->store, roots, 3);
    assert_true(offered_objects_has(&o, &roots[0]) && offered_objects_has(&o, &old) && offered_objects_has(&o, &new));
    assert_false(offered_objects_has(&o, &secret) || offered_objects_has(&o, &roots[2]));
    offered_objects_set(&o, &f->store, roots + 1, 1);
    assert_true(offered_objects_has(&o, &roots[1]) && offered_objects_has(&o, &shared) &&
                offered_objects_has(&o, &new));
    assert_false(offered_objects_has(&o, &roots[0]) || offered_objects_has(&o, &old));
    offered_objects_set(&o, &f->store, NULL, 0);
    assert_false(offered_objects_has(&o, &shared));
    offered_objects_close(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_object_has_the_stores_root, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_longest_lease_counts_also_after_a_restart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_object_stays_for_another_run, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_strangers_root_deletes_nothing_of_the_owner, set_up, tear_down),
        cmocka_unit_test_setup_teardown(offers_follow_their_objects, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
