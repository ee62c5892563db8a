// An exported record of two members and two rounds, made here with their keys: it verifies; with any bit changed, with
// checksums made anew, with entries in another order and signed again, it doesn't, and says where.
#include "test_folder.h"
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/record/proof.h"
#include "llm/record/verify.h"
#include "runs/ledger/record/write.h"

enum { MEMBERS = 2, ROUNDS = 2, HEIGHTS = 2 * ROUNDS, FILES_MAX = 32, PATH_ROOM = 256 };

struct world {
    struct core_key keys[MEMBERS];
    struct record record;
    struct slice values[HEIGHTS + 2], certificates[HEIGHTS + 2];
    struct record_member members[MEMBERS];
    char folder[PATH_ROOM];
    char files[FILES_MAX][RECORD_FILE_NAME];
    uint32_t file_count;
};

static struct slice keep(const struct writer *w)
{
    assert_false(w->overflowed);
    uint8_t *copy = malloc(w->size);
    memcpy(copy, w->data, w->size);
    return (struct slice){copy, w->size};
}

// ---- the run ----

static struct run_spec make_spec(const struct world *w)
{
    struct run_spec s = {
        .level = 1, .created_ms = 1234567890123, .rounds = ROUNDS, .val_windows = 1, .name = "letters"};
    s.dataset = hash_bytes("data", 4);
    s.params = hash_bytes("params", 6);
    *spec_model(&s) = *config_preset("small");
    s.hyper = hyper_defaults();
    s.hyper.carry_state = false;
    s.hyper.residual_decay = 0;
    s.elements = tensors_elements(spec_model(&s));
    s.tensors = tensors_count(spec_model(&s));
    s.member_count = MEMBERS;
    for (uint32_t i = 0; i < MEMBERS; i++)
        s.members[i] = (struct run_member){.id = w->keys[i].id, .slot = i, .fresh = true};
    return s;
}

static struct slice certify(const struct world *w, const struct core_hash *run, uint64_t height, struct slice value)
{
    uint8_t bytes[LEDGER_CERTIFICATE_LIMIT];
    struct core_sig signatures[LEDGER_MEMBERS_MAX];
    struct writer out = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct ledger_vote v = {.run = *run, .height = height, .step = LEDGER_PRECOMMIT, .valid_round = -1};
        v.value = hash_bytes(value.data, value.size);
        ledger_vote_sign(&v, &w->keys[i]);
        signatures[i] = v.signature;
    }
    ledger_certificate_write(&out, LEDGER_PRECOMMIT, 0, (1 << MEMBERS) - 1, signatures);
    return keep(&out);
}

static struct slice make_cut(const struct world *w, const struct history *h)
{
    uint8_t bytes[MEMBERS][COMMIT_LIMIT], *value = malloc(LEDGER_VALUE_LIMIT);
    struct cut cut = {.run = h->run, .height = h->height, .round = h->head.round, .manifest = h->head_hash};
    for (uint32_t i = 0; i < MEMBERS; i++) {
        const struct commit c = {.run = h->run,
                                 .round = h->head.round,
                                 .slot = i,
                                 .tokens = 100 + i,
                                 .weight = 10,
                                 .loss = 2.5 + i,
                                 .fresh = true,
                                 .update_root = hash_bytes(&i, sizeof i),
                                 .shard_count = 1,
                                 .phase = COMMIT_ACKNOWLEDGED};
        struct writer out = writer_over(bytes[i], COMMIT_LIMIT);
        commit_encode(&out, &c, &w->keys[i]);
        cut.commits[cut.count++] = (struct slice){bytes[i], out.size};
    }
    struct writer out = writer_over(value, LEDGER_VALUE_LIMIT);
    cut_encode(&out, &cut);
    const struct slice kept = keep(&out);
    free(value);
    return kept;
}

static struct slice make_manifest(const struct history *h)
{
    uint8_t bytes[MANIFEST_LIMIT];
    struct manifest m = h->head;
    m.height = h->height;
    m.round++;
    m.previous = h->head_hash;
    m.cut = h->cut_hash;
    m.params = hash_bytes(&m.round, sizeof m.round);
    m.tokens += 201;
    m.loss = (2.5 * 100 + 3.5 * 101) / 201;
    m.state = m.round == ROUNDS ? RUN_DONE : RUN_RUNNING;
    struct writer out = writer_over(bytes, sizeof bytes);
    manifest_encode(&out, &m);
    return keep(&out);
}

static void make_run(struct world *w)
{
    uint8_t bytes[RUN_SPEC_LIMIT];
    struct run_spec spec = make_spec(w);
    struct core_hash run;
    struct history *h = malloc(sizeof *h);
    struct writer out = writer_over(bytes, sizeof bytes);
    run_spec_encode(&out, &spec, &w->keys[0], &run);
    w->values[0] = keep(&out);
    assert_int_equal(history_begin(h, w->values[0]), CORE_ERR_OK);
    for (uint32_t i = 1; i <= HEIGHTS; i++) {
        w->values[i] = i % 2 ? make_cut(w, h) : make_manifest(h);
        w->certificates[i] = certify(w, &run, i, w->values[i]);
        const enum core_err err = history_next(h, w->values[i], w->certificates[i]);
        if (err) fail_msg("height %u: %s", i, h->why);
    }
    assert_true(history_ended(h));
    free(h);
}

static void make_mesh(struct world *w)
{
    static const char *const names[MEMBERS] = {"anna", "ben"};
    const uint8_t nonce[CHARTER_NONCE_SIZE] = {1};
    assert_int_equal(charter_create(&w->keys[0], "friends", FAULT_TRUSTED, 1000, nonce, &w->record.charter),
                     CORE_ERR_OK);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        uint8_t bytes[CERTIFICATE_MAX];
        size_t size;
        struct certificate c = {
            .mesh = w->record.charter.id, .key = w->keys[i].id, .roles = ROLE_MEMBER, .issued_s = 2000};
        if (i == 0) c.roles |= ROLE_FOUNDER;
        memcpy(c.name, names[i], strlen(names[i]));
        assert_int_equal(certificate_issue(&w->record.charter, &w->keys[0], (struct slice){0}, &c, bytes, &size),
                         CORE_ERR_OK);
        const struct writer out = {.data = bytes, .size = size};
        w->members[i] = (struct record_member){w->keys[i].id, keep(&out)};
    }
    if (id_compare(&w->members[0].id, &w->members[1].id) > 0) {
        const struct record_member first = w->members[0];
        w->members[0] = w->members[1];
        w->members[1] = first;
    }
}

// ---- files ----

static FILE *writing;

static void path_of(const struct world *w, const char *name, char out[PATH_ROOM])
{
    assert_true(snprintf(out, PATH_ROOM, "%s/%s", w->folder, name) < PATH_ROOM);
}

static enum core_err begin(void *context, const char *name)
{
    struct world *w = context;
    char path[PATH_ROOM];
    if (writing) fclose(writing);
    path_of(w, name, path);
    for (char *at = path + strlen(w->folder) + 1; (at = strchr(at, '/')); *at++ = '/') {
        *at = 0;
        (void)mkdir(path, 0700);
    }
    memcpy(w->files[w->file_count++], name, strlen(name) + 1);
    writing = fopen(path, "wb");
    return writing ? CORE_ERR_OK : CORE_ERR_IO;
}

static enum core_err put(void *context, const void *bytes, size_t size)
{
    (void)context;
    return fwrite(bytes, 1, size, writing) == size ? CORE_ERR_OK : CORE_ERR_IO;
}

static void clear(struct world *w)
{
    test_folder_remove(w->folder);
    w->file_count = 0;
    assert_int_equal(mkdir(w->folder, 0700), 0);
}

static void export(struct world *w)
{
    const struct record_sink sink = {begin, put, w};
    struct record_writer out = {.sink = &sink};
    clear(w);
    assert_int_equal(record_write_end(&out, record_write_log(&out, &w->record, &w->keys[1])), CORE_ERR_OK);
    assert_int_equal(fclose(writing), 0);
    writing = NULL;
}

static enum core_err tell(const struct world *w, const char *since, json_t **story, char why[RECORD_WHY_SIZE])
{
    struct record_folder f;
    *story = NULL;
    enum core_err err = record_folder_open(&f, w->folder);
    if (!err && since) err = record_folder_since(&f, since);
    if (!err) err = record_verify(&f, &(struct record_order){0}, story);
    memcpy(why, f.why, sizeof f.why);
    record_folder_close(&f);
    return err;
}

static enum core_err verify(const struct world *w, const char *since, char why[RECORD_WHY_SIZE])
{
    json_t *story;
    const enum core_err err = tell(w, since, &story, why);
    json_decref(story);
    return err;
}

static struct slice load(const struct world *w, const char *name)
{
    static uint8_t bytes[1 << 16];
    char path[PATH_ROOM];
    path_of(w, name, path);
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    const size_t size = fread(bytes, 1, sizeof bytes, file);
    fclose(file);
    return (struct slice){bytes, size};
}

static void store(const struct world *w, const char *name, const void *bytes, size_t size)
{
    char path[PATH_ROOM];
    path_of(w, name, path);
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    fclose(file);
}

// SHA256SUMS as it would be with these bytes in that file.
static void sum_anew(const struct world *w, const char *name, const uint8_t *bytes, size_t size)
{
    uint8_t sum[RECORD_SUM_SIZE];
    char hex[2 * RECORD_SUM_SIZE + 1], text[8192] = "";
    const struct slice sums = load(w, RECORD_SUMS);
    assert_true(sums.size < sizeof text);
    memcpy(text, sums.data, sums.size);
    char *line = strstr(text, name);
    crypto_hash_sha256(sum, bytes, size);
    hex_encode(hex, sum, sizeof sum);
    assert_non_null(line);
    memcpy(line - 66, hex, 64);
    store(w, RECORD_SUMS, text, sums.size);
}

// ---- tests ----

static int open_world(void **state)
{
    struct world *w = *state = calloc(1, sizeof *w);
    char folder[] = "/tmp/mycel-record-XXXXXX";
    assert_int_equal(sign_start(), CORE_ERR_OK);
    assert_non_null(mkdtemp(folder));
    memcpy(w->folder, folder, sizeof folder);
    for (int i = 0; i < MEMBERS; i++) w->keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){(uint8_t)(i + 1)});
    make_run(w);
    make_mesh(w);
    w->record.count = HEIGHTS + 1;
    w->record.values = w->values;
    w->record.certificates = w->certificates;
    w->record.members = w->members;
    w->record.member_count = MEMBERS;
    return 0;
}

static int close_world(void **state)
{
    struct world *w = *state;
    test_folder_remove(w->folder);
    for (uint32_t i = 0; i <= HEIGHTS; i++) free((void *)(uintptr_t)w->values[i].data);
    for (uint32_t i = 1; i <= HEIGHTS; i++) free((void *)(uintptr_t)w->certificates[i].data);
    for (uint32_t i = 0; i < MEMBERS; i++) free((void *)(uintptr_t)w->members[i].certificate.data);
    free(w);
    return 0;
}

static void a_record_tells_who_trained(void **state)
{
    struct world *w = *state;
    char why[RECORD_WHY_SIZE];
    json_t *story;
    export(w);
    const enum core_err err = tell(w, NULL, &story, why);
    if (err) fail_msg("%s", why);
    assert_int_equal(json_integer_value(json_object_get(story, "height")), HEIGHTS);
    assert_int_equal(json_integer_value(json_object_get(story, "tokens")), ROUNDS * 201);
    assert_string_equal(json_string_value(json_object_get(json_object_get(story, "signer"), "name")), "ben");
    assert_string_equal(json_string_value(json_object_get(json_object_get(story, "maker"), "name")), "anna");
    assert_int_equal(json_array_size(json_object_get(story, "history")), ROUNDS);
    assert_int_equal(json_array_size(json_object_get(story, "members")), MEMBERS);
    json_decref(story);
}

static void every_bit_counts(struct world *w, size_t step, bool anew)
{
    char why[RECORD_WHY_SIZE];
    export(w);
    for (uint32_t i = 0; i < w->file_count; i++) {
        const char *name = w->files[i];
        const bool sums = strcmp(name, RECORD_SUMS) == 0;
        if (sums && anew) continue;
        const struct slice held = load(w, name);
        const size_t size = held.size;
        uint8_t *bytes = malloc(size);
        memcpy(bytes, held.data, size);
        for (size_t bit = i % step; bit < 8 * size; bit += step) {
            bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
            store(w, name, bytes, size);
            if (anew) sum_anew(w, name, bytes, size);
            if (verify(w, NULL, why) != CORE_ERR_VERIFY_FAILED || !why[0]) fail_msg("%s, bit %zu: %s", name, bit, why);
            bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
        store(w, name, bytes, size);
        if (anew) sum_anew(w, name, bytes, size);
        free(bytes);
    }
    assert_int_equal(verify(w, NULL, why), CORE_ERR_OK);
}

static void a_changed_bit_is_found(void **state)
{
    every_bit_counts(*state, getenv("MYCEL_FULL") ? 1 : 61, false);
}

static void so_it_is_with_checksums_made_anew(void **state)
{
    every_bit_counts(*state, getenv("MYCEL_FULL") ? 1 : 127, true);
}

static void says(struct world *w, const char *text)
{
    char why[RECORD_WHY_SIZE];
    export(w);
    assert_int_equal(verify(w, NULL, why), CORE_ERR_VERIFY_FAILED);
    if (!strstr(why, text)) fail_msg("'%s' doesn't say '%s'", why, text);
}

static void exchange(struct slice *list, int a, int b)
{
    const struct slice first = list[a];
    list[a] = list[b];
    list[b] = first;
}

// Whoever exports may sign any log: what its entries mean gives it away.
static void entries_in_another_order_are_found(void **state)
{
    struct world *w = *state;
    exchange(w->values, 2, 3);
    says(w, "height 2: ");
    exchange(w->certificates, 2, 3);
    says(w, "height 2: ");  // each with its own certificate
    exchange(w->values, 2, 3);
    says(w, "height 2: ");  // the certificate of another height
    exchange(w->certificates, 2, 3);
    memmove(&w->values[3], &w->values[2], (HEIGHTS - 1) * sizeof w->values[0]);
    memmove(&w->certificates[3], &w->certificates[2], (HEIGHTS - 1) * sizeof w->values[0]);
    w->record.count++;
    says(w, "height 3: ");  // doubled
    memmove(&w->values[2], &w->values[3], (HEIGHTS - 1) * sizeof w->values[0]);
    memmove(&w->certificates[2], &w->certificates[3], (HEIGHTS - 1) * sizeof w->values[0]);
    w->record.count--;
    const struct slice value = w->values[1], certificate = w->certificates[1];
    w->record.values = w->values + 1;  // one left out
    w->values[1] = w->values[0];
    w->record.certificates = w->certificates + 1;
    w->record.count--;
    says(w, "height 1: ");
    w->record.count++;
    w->record.values = w->values;
    w->record.certificates = w->certificates;
    w->values[1] = value;
    w->certificates[1] = certificate;
}

static void an_older_checkpoint_shows_a_cut(void **state)
{
    struct world *w = *state;
    char why[RECORD_WHY_SIZE], old[PATH_ROOM + 8];
    snprintf(old, sizeof old, "%s.old", w->folder);
    export(w);
    const struct slice note = load(w, RECORD_CHECKPOINT);
    FILE *file = fopen(old, "wb");
    assert_true(file && fwrite(note.data, 1, note.size, file) == note.size);
    fclose(file);
    assert_int_equal(verify(w, old, why), CORE_ERR_OK);
    w->record.count -= 2;
    export(w);
    assert_int_equal(verify(w, NULL, why), CORE_ERR_OK);  // a shorter record is one
    assert_int_equal(verify(w, old, why), CORE_ERR_VERIFY_FAILED);
    assert_non_null(strstr(why, "ends at height 2, and had reached 4"));
    w->record.count += 2;
    remove(old);
}

static void read_is_wrong(struct proof *p, struct slice bytes, const char *text, size_t at)
{
    char why[RECORD_WHY_SIZE] = "";
    if (proof_read(bytes, p, why) != CORE_ERR_VERIFY_FAILED || !strstr(why, text))
        fail_msg("%zu: '%s' doesn't say '%s'", at, why, text);
}

static struct slice written(const struct world *w, const struct record_unit *unit)
{
    static uint8_t bytes[2 * PROOF_LIMIT];
    struct writer out = writer_over(bytes, sizeof bytes);
    assert_int_equal(proof_write(&w->record, unit, &out), CORE_ERR_OK);
    assert_true(out.size < PROOF_LIMIT);
    return (struct slice){bytes, out.size};
}

// Small, whole only as it was written, and bound to its run, round and trainer.
static void a_proof_says_who_did_what(void **state)
{
    struct world *w = *state;
    const size_t step = getenv("MYCEL_FULL") ? 1 : 37;
    char why[RECORD_WHY_SIZE];
    struct proof *p = malloc(sizeof *p);
    struct record_unit *unit = malloc(sizeof *unit), *other = malloc(sizeof *other);
    assert_true(p && unit && other);
    assert_int_equal(record_unit_find(&w->record, 2, 1, unit), CORE_ERR_OK);
    unit->tensors = &unit->commit.update_root;  // an update of one tensor
    unit->tensor_count = 1;
    struct slice proof = written(w, unit);
    if (proof_read(proof, p, why)) fail_msg("%s", why);
    assert_string_equal(p->trainer, "ben");
    assert_true(p->unit.commit.round == 1 && p->unit.manifest.round == 1 && p->unit.tensor_count == 1);
    assert_true(hash_equal(&p->unit.manifest.params, &unit->manifest.params));
    uint8_t *bytes = (uint8_t *)(uintptr_t)proof.data;
    for (size_t bit = 0; bit < 8 * proof.size; bit += step) {
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        read_is_wrong(p, proof, "", bit);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (size_t size = 0; size < proof.size; size += step) read_is_wrong(p, (struct slice){bytes, size}, "", size);
    assert_int_equal(record_unit_find(&w->record, 1, 1, other), CORE_ERR_OK);
    const struct slice word = unit->signed_commit;
    unit->signed_commit = other->signed_commit;  // the trainer's word for the round before
    unit->tensor_count = 0;
    read_is_wrong(p, written(w, unit), "another run, round or slot", 0);
    unit->signed_commit = word;
    exchange(w->certificates, 1, 2);
    read_is_wrong(p, written(w, unit), "no quorum", 0);
    exchange(w->certificates, 1, 2);
    free(other);
    free(unit);
    free(p);
}

static void what_is_no_record_is_said(void **state)
{
    struct world *w = *state;
    char why[RECORD_WHY_SIZE], path[PATH_ROOM];
    export(w);
    path_of(w, RECORD_SUMS, path);
    remove(path);
    assert_int_equal(verify(w, NULL, why), CORE_ERR_VERIFY_FAILED);
    assert_non_null(strstr(why, "its export didn't finish"));
    test_folder_remove(w->folder);
    assert_int_equal(verify(w, NULL, why), CORE_ERR_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_tells_who_trained),        cmocka_unit_test(a_changed_bit_is_found),
        cmocka_unit_test(so_it_is_with_checksums_made_anew), cmocka_unit_test(entries_in_another_order_are_found),
        cmocka_unit_test(an_older_checkpoint_shows_a_cut),   cmocka_unit_test(a_proof_says_who_did_what),
        cmocka_unit_test(what_is_no_record_is_said),
    };
    return cmocka_run_group_tests(tests, open_world, close_world);
}
