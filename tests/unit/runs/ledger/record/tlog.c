// The log's files: RFC 6962's known tree heads, paths and widths of tiles as the specification gives them, and whole
// logs that programs of others read (tests/readers): one in Python, and Go's own packages where Go is installed.
#include "test_folder.h"
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runs/ledger/record/checkpoint.h"

enum { LARGEST = 65537, PATH_ROOM = 512 };

static struct slice text(const char *s)
{
    return (struct slice){(const uint8_t *)s, strlen(s)};
}

static void is_hex(const struct tlog_hash *hash, const char *hex)
{
    char got[2 * TLOG_HASH_SIZE + 1];
    hex_encode(got, hash->bytes, sizeof hash->bytes);
    assert_string_equal(got, hex);
}

// The inputs and heads that implementations of Certificate Transparency test with.
static void heads_are_those_of_the_standard(void **state)
{
    static const char *const inputs[] = {
        "", "00", "10", "2021", "3031", "40414243", "5051525354555657", "606162636465666768696a6b6c6d6e6f"};
    struct tlog_hash leaves[8], root;
    for (int i = 0; i < 8; i++) {
        uint8_t bytes[16];
        const size_t size = strlen(inputs[i]) / 2;
        assert_true(hex_decode(bytes, size, inputs[i]));
        leaves[i] = tlog_leaf((struct slice){bytes, size});
    }
    root = tlog_root(leaves, 0);
    is_hex(&root, "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    root = tlog_root(leaves, 1);
    is_hex(&root, "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d");
    root = tlog_root(leaves, 3);
    is_hex(&root, "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77");
    root = tlog_root(leaves, 8);
    is_hex(&root, "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328");
}

static void lies_at(uint32_t level, uint64_t count, uint64_t index, const char *path)
{
    struct tlog_tile tile;
    char got[TLOG_PATH_SIZE];
    assert_true(tlog_tile_at(level, count, index, &tile));
    tlog_tile_path(&tile, got);
    assert_string_equal(got, path);
    struct tlog_tile named;
    assert_true(tlog_tile_named(path, &named));
    assert_true(named.level == tile.level && named.index == tile.index && named.width == tile.width);
}

static void tiles_lie_where_the_specification_says(void **state)
{
    struct tlog_tile tile;
    lies_at(0, 70000, 272, "tile/0/272");
    lies_at(0, 70000, 273, "tile/0/273.p/112");
    lies_at(1, 273, 1, "tile/1/001.p/17");
    lies_at(TLOG_BUNDLES, 5, 0, "tile/entries/000.p/5");
    lies_at(0, UINT64_C(1234068) * 256, 1234067, "tile/0/x001/x234/067");
    static const char *const none[] = {"",
                                       "tile",
                                       "tile/0",
                                       "tile/0/",
                                       "tile/0/1",
                                       "tile/0/01",
                                       "tile/0/0001",
                                       "tile/0/x000/001",
                                       "tile/0/x001/1",
                                       "tile/8/000",
                                       "tile/00/000",
                                       "tile/0/000/",
                                       "tile/0/000.p/0",
                                       "tile/0/000.p/01",
                                       "tile/0/000.p/256",
                                       "tile/0/000.p/",
                                       "tile/entries/x001",
                                       "tile/-1/000",
                                       "tile/0/000.p/99999999999999999999",
                                       "/tile/0/000",
                                       "tile/0/x001/x001/x001/x001/x001/x001/x001/001"};
    for (size_t i = 0; i < sizeof none / sizeof *none; i++) assert_false(tlog_tile_named(none[i], &tile));
    assert_false(tlog_tile_at(0, 256, 1, &tile));
    assert_false(tlog_tile_at(0, 0, 0, &tile));
}

static void bundles_are_read_again(void **state)
{
    static uint8_t large[TLOG_ENTRY_MAX], bytes[TLOG_ENTRY_MAX + 16];
    struct writer w = writer_over(bytes, sizeof bytes);
    tlog_entry_write(&w, text("one"));
    tlog_entry_write(&w, (struct slice){0});
    tlog_entry_write(&w, (struct slice){large, sizeof large});
    assert_memory_equal(bytes, "\0\3one\0\0\xff\xff", 9);
    struct reader r = reader_over(bytes, w.size);
    assert_int_equal(tlog_entry_read(&r).size, 3);
    assert_int_equal(tlog_entry_read(&r).size, 0);
    assert_int_equal(tlog_entry_read(&r).size, sizeof large);
    assert_true(reader_finished(&r));
    r = reader_over(bytes, w.size - 1);
    for (int i = 0; i < 3; i++) (void)tlog_entry_read(&r);
    assert_true(r.failed);
}

// The key of Go's documentation of signed notes.
static void keys_read_as_others_write_them(void **state)
{
    uint8_t seed[CORE_SEED_SIZE];
    char got[CHECKPOINT_KEY_SIZE];
    assert_true(hex_decode(seed, sizeof seed, "810a1402d5146c8d84f2443330f54080ebf98ee17d9c74f6252fc5d5c7283173"));
    const struct core_key key = sign_key_from_seed(seed);
    checkpoint_key_text("PeterNeumann", &key.id, got);
    assert_string_equal(got, "PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW");
}

static void every_bit_of_a_checkpoint_counts(void **state)
{
    const struct core_key key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){7}),
                          other = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){8});
    const struct checkpoint c = {.name = "mycel/test", .size = 20, .root = tlog_leaf(text("x"))};
    struct checkpoint back;
    uint8_t bytes[1024];
    struct writer w = writer_over(bytes, sizeof bytes);
    checkpoint_write(&w, &c, &key);
    const struct slice note = {bytes, w.size};
    static const char documented[] =  // docs/specs/record-format.md
        "mycel/test\n20\nPH6byTDck/AfppmF7yQtn56GHzxTVaokzl70tLinDMs=\n\n\xe2\x80\x94 mycel/test "
        "GlnZCYmyZmMfiP+AyWU6XdlVByQGKKdb5C+UfuNyrgS6todJL9nFrVyEiAHwPJS/U0xzXenLECiqTd/Fn9/jH1VHggw=\n";
    assert_int_equal(w.size, sizeof documented - 1);
    assert_memory_equal(bytes, documented, w.size);
    assert_int_equal(checkpoint_read(note, &back), CORE_ERR_OK);
    assert_true(back.size == 20 && strcmp(back.name, c.name) == 0 && tlog_hash_equal(&back.root, &c.root));
    assert_int_equal(checkpoint_signed_by(note, &key.id), CORE_ERR_OK);
    assert_int_equal(checkpoint_signed_by(note, &other.id), CORE_ERR_NOT_FOUND);
    for (size_t bit = 0; bit < 8 * w.size; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        if (!checkpoint_read(note, &back)) assert_int_not_equal(checkpoint_signed_by(note, &key.id), CORE_ERR_OK);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (size_t size = 0; size < w.size; size++)
        assert_int_not_equal(checkpoint_read((struct slice){bytes, size}, &back), CORE_ERR_OK);
}

// ---- logs for programs of others ----

static void put(const char *folder, const char *name, const void *bytes, size_t size)
{
    char path[PATH_ROOM];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    for (char *at = path + strlen(folder) + 1; (at = strchr(at, '/')); *at++ = '/') {
        *at = 0;
        (void)mkdir(path, 0700);
    }
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
}

static enum core_err put_tile(void *context, const struct tlog_tile *tile, const struct tlog_hash *hashes)
{
    char path[TLOG_PATH_SIZE];
    tlog_tile_path(tile, path);
    put(context, path, hashes, tile->width * sizeof *hashes);
    return CORE_ERR_OK;
}

static void write_log(char *folder, uint64_t count)
{
    static struct tlog_hash leaves[LARGEST];
    static uint8_t bytes[TLOG_TILE_WIDTH * 32];
    const struct core_key key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){1});
    struct tlog_tile tile;
    char path[TLOG_PATH_SIZE], line[CHECKPOINT_KEY_SIZE];
    (void)mkdir(folder, 0700);
    for (uint64_t t = 0; tlog_tile_at(TLOG_BUNDLES, count, t, &tile); t++) {
        struct writer w = writer_over(bytes, sizeof bytes);
        for (uint64_t i = t * TLOG_TILE_WIDTH; i < t * TLOG_TILE_WIDTH + tile.width; i++) {
            const int n = snprintf(line, sizeof line, "entry %llu", (unsigned long long)i);
            const struct slice entry = {(const uint8_t *)line, (size_t)n};
            leaves[i] = tlog_leaf(entry);
            tlog_entry_write(&w, entry);
        }
        tlog_tile_path(&tile, path);
        put(folder, path, bytes, w.size);
    }
    const struct checkpoint c = {.name = "mycel/test", .size = count, .root = tlog_root(leaves, count)};
    struct writer w = writer_over(bytes, sizeof bytes);
    checkpoint_write(&w, &c, &key);
    put(folder, "checkpoint", bytes, w.size);
    checkpoint_key_text(c.name, &key.id, line);
    put(folder, "checkpoint.vkey", line, strlen(line));
    assert_int_equal(tlog_tiles(leaves, count, put_tile, folder), CORE_ERR_OK);
}

static int run(const char *format, const char *folder)
{
    char command[PATH_ROOM];
    snprintf(command, sizeof command, format, folder);
    const int status = system(command);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void programs_of_others_read_it(void **state)
{
    static const uint64_t sizes[] = {1, 2, 3, 255, 256, 257, 65535, 65536, 65537};
    char folder[] = "/tmp/mycel-tlog-XXXXXX", one[PATH_ROOM];
    assert_non_null(mkdtemp(folder));
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        snprintf(one, sizeof one, "%s/%llu", folder, (unsigned long long)sizes[i]);
        write_log(one, sizes[i]);
    }
    // Python takes seconds for a long one: one of them will do.
    const int python = run(getenv("MYCEL_FULL") ? "python3 tests/readers/tlog.py %s/*"
                                                : "cd %s && python3 \"$OLDPWD/tests/readers/tlog.py\" ? ??? 65537",
                           folder);
    const int go = run("sh tests/readers/tlog/run.sh %s/*", folder);
    test_folder_remove(folder);
    assert_int_equal(python, 0);
    if (go == 77) skip();  // it has said why
    assert_int_equal(go, 0);
}

// ---- witnesses ----

static struct tlog_hash joined(const struct tlog_hash *left, const struct tlog_hash *right)
{
    return tlog_root((const struct tlog_hash[]){*left, *right}, 2);
}

// The verifier of RFC 9162, section 2.1.4.2, which walks the bits of the two sizes.
static bool is_consistent(const struct tlog_hash *proof, uint32_t size, uint64_t old, uint64_t count,
                          const struct tlog_hash roots[2])
{
    const bool is_power = (old & (old - 1)) == 0;
    uint64_t first = old - 1, second = count - 1;
    struct tlog_hash a = is_power ? roots[0] : proof[0], b = a;
    for (; first & 1; first >>= 1) second >>= 1;
    for (uint32_t i = !is_power; i < size; i++, first >>= 1, second >>= 1) {
        if (!second) return false;
        if (!(first & 1) && first != second) {
            b = joined(&b, &proof[i]);
            continue;
        }
        a = joined(&proof[i], &a);
        b = joined(&proof[i], &b);
        for (; first && !(first & 1); first >>= 1) second >>= 1;
    }
    return !second && tlog_hash_equal(&a, &roots[0]) && tlog_hash_equal(&b, &roots[1]);
}

static void every_beginning_is_proven(void **state)
{
    enum { MOST = 70 };
    struct tlog_hash leaves[MOST], proof[TLOG_PROOF_MAX];
    for (int i = 0; i < MOST; i++) leaves[i] = tlog_leaf((struct slice){&(uint8_t){(uint8_t)i}, 1});
    for (uint64_t count = 1; count <= MOST; count++) {
        assert_int_equal(tlog_consistency(leaves, 0, count, proof) + tlog_consistency(leaves, count, count, proof), 0);
        for (uint64_t old = 1; old < count; old++) {
            struct tlog_hash roots[2] = {tlog_root(leaves, old), tlog_root(leaves, count)};
            const uint32_t size = tlog_consistency(leaves, old, count, proof);
            assert_true(is_consistent(proof, size, old, count, roots));
            roots[0].bytes[0] ^= 1;
            assert_false(is_consistent(proof, size, old, count, roots));
        }
    }
}

// litewitness 0.9.0 has printed this key, and made this cosignature.
static const char witness_key[] = "example.org/witness+2c49121e+BNQjRpFN48FiuNPP9WwnbNFJtqtrSztLGxaKGh4hUByh";
static const char cosigned[] =
    "mycel/8666ebbfc456886f7540727b2222f0a709563f52a5adc2eaef1d3c40854aebbe\n"
    "9\n"
    "nb5ryuW2vVuCBpMQe6AJzSo7mmffaUFz+aB3Wst+HOg=\n"
    "\n"
    "\xe2\x80\x94 mycel/8666ebbfc456886f7540727b2222f0a709563f52a5adc2eaef1d3c40854aebbe Kv3Sk62qSUqK"
    "fDYSPSvZaSUYPCtQq6Uxntt1VBMT3XGiOYEHDi9S+lULaTCm2kGQPyraGDQ3D0XFUc6QMeeDlpyfHQk=\n"
    "\xe2\x80\x94 example.org/witness LEkSHgAAAABrNNZWjp8Kv8lD9l9cEwWCcy8t38ixLwCqlU4lxUA+TFUjAyE9Xnm"
    "mEASaIgMg7bx+65MGlUHnMWqo2lhYc18BFFItCg==\n";

static void every_bit_of_a_cosignature_counts(void **state)
{
    struct checkpoint_witness witness;
    struct slice line, other;
    const char *rest;
    uint8_t note[sizeof cosigned - 1];
    uint64_t time_s;
    assert_int_equal(checkpoint_witness_read(witness_key, &witness, &rest), CORE_ERR_OK);
    assert_string_equal(rest, "");
    memcpy(note, cosigned, sizeof note);
    assert_int_equal(checkpoint_cosigned_by((struct slice){note, sizeof note}, &witness, &time_s, &line), CORE_ERR_OK);
    assert_int_equal(time_s, 0x6b34d656);  // its bytes 8 to 11
    const size_t text_size = (size_t)(strstr(cosigned, "\n\n") - cosigned) + 2;
    for (size_t bit = 0; bit < 8 * sizeof note; bit++) {
        if (bit / 8 >= text_size && note + bit / 8 < line.data) continue;  // the log's own signature
        note[bit / 8] ^= (uint8_t)(1 << bit % 8);
        if (!checkpoint_cosigned_by((struct slice){note, sizeof note}, &witness, &time_s, &other))
            fail_msg("bit %zu", bit);
        note[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
}

static void only_a_cosigners_key_is_read(void **state)
{
    struct checkpoint_witness witness;
    const struct core_key key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){1});
    char changed[CHECKPOINT_KEY_SIZE];
    const char *rest;
    for (size_t i = 0; i < sizeof witness_key - 1; i++) {
        memcpy(changed, witness_key, sizeof witness_key);
        changed[i] = changed[i] == 'a' ? 'b' : 'a';
        assert_int_not_equal(checkpoint_witness_read(changed, &witness, &rest), CORE_ERR_OK);
        changed[i] = 0;
        assert_int_not_equal(checkpoint_witness_read(changed, &witness, &rest), CORE_ERR_OK);
    }
    checkpoint_key_text("mycel/test", &key.id, changed);
    assert_int_equal(checkpoint_witness_read(changed, &witness, &rest), CORE_ERR_UNSUPPORTED);
}

// The sizes cross the first tile of level 1, where level 2 begins.
static void an_edge_has_the_whole_trees_root(void **state)
{
    enum { COUNT = TLOG_TILE_WIDTH * TLOG_TILE_WIDTH + TLOG_TILE_WIDTH + 3 };
    static struct tlog_hash leaves[COUNT];
    static struct tlog_edge edge;
    for (uint32_t i = 0; i < COUNT; i++) {
        const struct slice entry = {(const uint8_t *)&i, sizeof i};
        leaves[i] = tlog_leaf(entry);
        assert_int_equal(tlog_edge_add(&edge, entry, NULL, NULL), CORE_ERR_OK);
        const bool is_near_a_tile = i < 4 * TLOG_TILE_WIDTH && (i + 3) % TLOG_TILE_WIDTH < 12;
        if (!is_near_a_tile && i + 1 != COUNT && i != TLOG_TILE_WIDTH * TLOG_TILE_WIDTH) continue;
        const struct tlog_hash whole = tlog_root(leaves, i + 1), of_edge = tlog_edge_root(&edge);
        assert_true(tlog_hash_equal(&whole, &of_edge));
    }
}

int main(void)
{
    if (sign_start()) return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heads_are_those_of_the_standard),  cmocka_unit_test(tiles_lie_where_the_specification_says),
        cmocka_unit_test(bundles_are_read_again),           cmocka_unit_test(keys_read_as_others_write_them),
        cmocka_unit_test(every_bit_of_a_checkpoint_counts), cmocka_unit_test(programs_of_others_read_it),
        cmocka_unit_test(every_beginning_is_proven),        cmocka_unit_test(every_bit_of_a_cosignature_counts),
        cmocka_unit_test(only_a_cosigners_key_is_read),     cmocka_unit_test(an_edge_has_the_whole_trees_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
