// Chunks of texts on disk: they come back with the home's key alone, the longest beginning counts, what is damaged is
// as if it had never been there, and the oldest texts go first, from their ends.
#include "llm/node/inference/prompt_cache.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "unit_test.h"

#include "node/home/home.h"

enum { SIZE = (1 << 20) + 4096, TEXT = 3 * HIP_CHUNK, ROOM = 1 << 30 };

struct fixture {
    struct home home;
    struct core_key key;
    uint32_t text[TEXT];
    uint8_t *bytes, *back;
};

static const struct core_hash plain;

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    assert_non_null(f);
    assert_int_equal(sign_start(), CORE_ERR_OK);
    f->key = sign_key_random();
    snprintf(f->home.path, sizeof f->home.path, "/tmp/mycel-shelf-XXXXXX");
    assert_non_null(mkdtemp(f->home.path));
    f->bytes = malloc(SIZE);
    f->back = malloc(SIZE);
    assert_true(f->bytes && f->back);
    for (uint32_t i = 0; i < TEXT; i++) f->text[i] = i * 7;
    for (size_t i = 0; i < SIZE; i++) f->bytes[i] = (uint8_t)(i * i >> 7);
    return 0;
}

static struct prompt_cache *open_shelf(const struct fixture *f, uint64_t most)
{
    struct prompt_cache *s;
    const struct prompt_cache_options options = {.home = &f->home, .key = &f->key, .model = {{9}}, .most = most};
    assert_int_equal(prompt_cache_open(&s, &options), CORE_ERR_OK);
    return s;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    char path[HOME_PATH_SIZE + 16];
    prompt_cache_remove(&f->home, &(struct core_hash){{9}});
    snprintf(path, sizeof path, "%s/read", f->home.path);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(rmdir(f->home.path), 0);
    free(f->bytes);
    free(f->back);
    free(f);
    return 0;
}

static bool put(const struct prompt_cache *s, const struct fixture *f, const uint32_t *text, uint32_t before,
                uint32_t end)
{
    const struct batch_cache *b = prompt_cache_for_batch(s);
    const bool wanted = b->wants(b->context, &plain, text, before, end, SIZE);
    if (wanted) b->save(b->context, f->bytes, SIZE);
    return wanted;
}

static uint32_t find(const struct prompt_cache *s, const uint32_t *text, uint32_t before, uint32_t count)
{
    const struct batch_cache *b = prompt_cache_for_batch(s);
    uint32_t tokens;
    return b->find(b->context, &plain, text, before, count, &tokens);
}

static bool load(const struct prompt_cache *s, const struct fixture *f)
{
    const struct batch_cache *b = prompt_cache_for_batch(s);
    memset(f->back, 0, SIZE);
    return b->load(b->context, f->back, SIZE);
}

static void the_longest_beginning_comes_back(void **state)
{
    const struct fixture *f = *state;
    struct prompt_cache *s = open_shelf(f, ROOM);
    uint32_t other[TEXT];
    memcpy(other, f->text, sizeof other);
    other[HIP_CHUNK + 100]++;
    assert_true(put(s, f, f->text, 0, HIP_CHUNK) && put(s, f, f->text, HIP_CHUNK, HIP_CHUNK + 40));
    assert_true(put(s, f, f->text, HIP_CHUNK, HIP_CHUNK + 300));  // in place of the shorter one
    assert_false(put(s, f, f->text, HIP_CHUNK, HIP_CHUNK + 200));
    const uint64_t two = prompt_cache_bytes(s);
    prompt_cache_close(s);
    s = open_shelf(f, ROOM);  // after a restart
    assert_int_equal(prompt_cache_bytes(s), two);
    assert_int_equal(find(s, f->text, 0, TEXT), HIP_CHUNK);
    assert_true(load(s, f));
    assert_memory_equal(f->back, f->bytes, SIZE);
    assert_int_equal(find(s, f->text, HIP_CHUNK, TEXT), 300);
    assert_int_equal(find(s, f->text, HIP_CHUNK, HIP_CHUNK + 50), 50);
    assert_int_equal(find(s, other, HIP_CHUNK, TEXT), 100);
    other[0]++;
    assert_int_equal(find(s, other, 0, TEXT) + find(s, other, HIP_CHUNK, TEXT), 0);
    prompt_cache_close(s);
}

// Changes a byte of each file, or cuts it off there; how many there are.
static uint32_t damage(const struct fixture *f, off_t at, bool cut)
{
    char folder[HOME_PATH_SIZE + 64], path[HOME_PATH_SIZE + 512];
    uint32_t count = 0;
    snprintf(folder, sizeof folder, "%s/read/09%030d", f->home.path, 0);
    DIR *files = opendir(folder);
    assert_non_null(files);
    for (const struct dirent *e; (e = readdir(files));) {
        uint8_t byte;
        if (e->d_name[0] == '.') continue;
        snprintf(path, sizeof path, "%s/%s", folder, e->d_name);
        const int fd = open(path, O_RDWR);
        assert_int_equal(pread(fd, &byte, 1, at), 1);
        byte ^= 1;
        assert_int_equal(cut ? ftruncate(fd, at) : pwrite(fd, &byte, 1, at) - 1, 0);
        close(fd);
        count++;
    }
    closedir(files);
    return count;
}

static void what_is_damaged_or_foreign_is_passed_over(void **state)
{
    struct fixture *f = *state;
    static const off_t places[] = {0, 20, 60, 1 << 20, SIZE};  // what it is, its salt, its head, its bytes
    for (int i = 0; i < 10; i++) {
        struct prompt_cache *s = open_shelf(f, ROOM);
        assert_int_equal(prompt_cache_bytes(s), 0);
        assert_true(put(s, f, f->text, 0, HIP_CHUNK));
        if (i % 2) prompt_cache_close(s);  // it is met when the shelf is opened, or when it is needed
        assert_int_equal(damage(f, places[i / 2], i % 3 == 0), 1);
        if (i % 2) s = open_shelf(f, ROOM);
        if (find(s, f->text, 0, TEXT)) assert_false(load(s, f));
        assert_int_equal(find(s, f->text, 0, TEXT), 0);
        assert_int_equal(prompt_cache_bytes(s), 0);
        prompt_cache_close(s);
    }
    struct prompt_cache *s = open_shelf(f, ROOM);
    assert_true(put(s, f, f->text, 0, HIP_CHUNK));
    prompt_cache_close(s);
    f->key = sign_key_random();  // another home's files
    s = open_shelf(f, ROOM);
    assert_int_equal(find(s, f->text, 0, TEXT), 0);
    prompt_cache_close(s);
}

static void the_oldest_text_goes_from_its_end(void **state)
{
    const struct fixture *f = *state;
    struct prompt_cache *s = open_shelf(f, 4 * (SIZE + 8192));
    uint32_t newer[TEXT];
    for (uint32_t i = 0; i < TEXT; i++) newer[i] = f->text[i] + 1;
    for (uint32_t i = 0; i < 3; i++) assert_true(put(s, f, f->text, i * HIP_CHUNK, (i + 1) * HIP_CHUNK));
    for (uint32_t i = 0; i < 2; i++) assert_true(put(s, f, newer, i * HIP_CHUNK, (i + 1) * HIP_CHUNK));
    assert_int_equal(find(s, f->text, 2 * HIP_CHUNK, TEXT), 0);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(find(s, f->text, i * HIP_CHUNK, TEXT), HIP_CHUNK);
        assert_int_equal(find(s, newer, i * HIP_CHUNK, TEXT), HIP_CHUNK);
    }
    assert_true(prompt_cache_bytes(s) <= 4 * (SIZE + 8192));
    prompt_cache_close(s);
    s = open_shelf(f, SIZE / 2);  // less than there is, and than a chunk
    assert_int_equal(prompt_cache_bytes(s), 0);
    assert_false(put(s, f, newer, 0, HIP_CHUNK));
    prompt_cache_close(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_longest_beginning_comes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_damaged_or_foreign_is_passed_over, setup, teardown),
        cmocka_unit_test_setup_teardown(the_oldest_text_goes_from_its_end, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
