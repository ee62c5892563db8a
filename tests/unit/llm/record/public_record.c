// The record of a public run that is made here: it verifies and replays, and tells the right story. With any fault
// that a quorum of stewards has signed, it doesn't verify, and says where.
#include "test_folder.h"
#include "unit_test.h"

#include <sys/stat.h>

#include "llm/record/public_page.h"
#include "llm/record/public_replay.h"
#include "llm/record/public_story.h"
#include "llm/record/record_export.h"
#include "unit/llm/record/made_public.h"

enum { PATH_ROOM = 256, UNIT_TOKENS = 3 * 3 * 12 };  // steps, windows and their tokens

static char folder[] = "/tmp/mycel-public-record-XXXXXX";
static FILE *writing;

// ---- files ----

static enum core_err begin(void *context, const char *name)
{
    char path[PATH_ROOM];
    if (writing) fclose(writing);
    snprintf(path, sizeof path, "%s/%s", folder, name);
    for (char *at = path + sizeof folder; (at = strchr(at, '/')); *at++ = '/') {
        *at = 0;
        (void)mkdir(path, 0700);
    }
    writing = fopen(path, "wb");
    return writing ? CORE_ERR_OK : CORE_ERR_IO;
}

static enum core_err put(void *written, const void *bytes, size_t size)
{
    if (written) *(size_t *)written += size;
    return fwrite(bytes, 1, size, writing) == size ? CORE_ERR_OK : CORE_ERR_IO;
}

static void clear(void)
{
    test_folder_remove(folder);
    assert_int_equal(mkdir(folder, 0700), 0);
}

static void append(const struct made *m, const struct record *r, struct record_appender *a, struct record_writer *w)
{
    uint8_t note[1024];
    made_ok(record_append_log(a, w, r));
    struct checkpoint c = {.size = r->count, .root = tlog_edge_root(&a->edge)};
    struct writer out = writer_over(note, sizeof note);
    record_log_name(&m->run, c.name);
    checkpoint_write(&out, &c, made_key(m, &r->signer));
    made_ok(record_write_checkpoint(w, r, (struct slice){note, out.size}, &r->signer));
    made_ok(record_append_end(a, w, CORE_ERR_OK));
    assert_int_equal(fclose(writing), 0);
    writing = NULL;
}

static enum core_err begin_model(void *w, const char *name)
{
    return record_write_begin(w, RECORD_MODEL);
}

static enum core_err write_model(void *w, const void *bytes, size_t size)
{
    return record_write_bytes(w, bytes, size);
}

// `model.gguf` has the parameters of `shown_round`.
static void export_with(const struct made *m, uint64_t shown_round)
{
    static struct slice parts[CONFIG_TENSORS_MAX];
    const struct run_spec *t = &m->spec.training;
    const struct record_sink sink = {begin, put, NULL};
    const struct slice data[] = {{m->data.train, m->data.train_size}, {m->data.held_out, m->data.held_out_size}};
    const struct record_model model = {t, &m->run, m->round, m->weights[shown_round], {0}};
    struct record_writer w = {.sink = &sink};
    struct record_appender *a = calloc(1, sizeof *a);
    char why[CONFIG_WHY_SIZE];
    clear();
    made_ok(record_write_object(&w, &t->dataset, data, 2));
    made_ok(record_write_object(&w, &t->params, parts, record_params_parts(t, m->weights[0], false, parts)));
    for (uint32_t i = 0; i < m->object_count; i++) {
        uint32_t first = 0;
        while (!hash_equal(&m->objects[first].root, &m->objects[i].root)) first++;
        if (first == i) made_ok(record_write_object(&w, &m->objects[i].root, &m->objects[i].bytes, 1));
    }
    const uint32_t count = record_params_parts(t, m->weights[m->round], false, parts);
    made_ok(record_write_latest(&w, RECORD_LATEST, &m->manifests[m->round].model.params, parts, count));
    made_ok(record_model_export(&model, EXPORT_GGUF, HIP_WEIGHT_TYPES,
                                &(struct export_sink){begin_model, write_model, &w}, why));
    append(m, &m->record, a, &w);
    record_append_free(a);
    free(a);
}

static void export(const struct made *m)
{
    export_with(m, m->round);
}

// ---- reading ----

static struct reading {
    enum core_err err;
    char why[RECORD_WHY_SIZE];
    json_t *story;  // with `members`
    char *page;
    uint64_t wrong_round;
} last;

// `part`: the units to replay; "": none.
static enum core_err verify(const char *part)
{
    struct record_folder f;
    struct public_replay_order order = {0};
    json_decref(last.story);
    free(last.page);
    last = (struct reading){0};
    enum core_err err = record_folder_open(&f, folder);
    struct public_reader r = {.record = &f.record, .source = public_source_of_folder(&f), .why = f.why};
    if (!err) err = public_reader_open(&r);
    if (!err) err = public_reader_take_all(&r);
    if (!err) {
        last.story = public_story(&r);
        last.page = public_page(&r, true);
        public_story_add_history(&r, last.story);
        json_object_set_new(last.story, "members", public_story_contributors(&r, UINT32_MAX));
    }
    if (!err && (!part || *part)) err = public_replay_choose(&r, part, &order);
    if (!err) err = public_replay(&r, &f, &order, last.story, &last.wrong_round);
    memcpy(last.why, f.why, sizeof f.why);
    public_reader_close(&r);
    record_folder_close(&f);
    return last.err = err;
}

static void assert_sound(const char *part)
{
    if (verify(part)) fail_msg("%s: %s", core_error_name(last.err), last.why);
}

static void assert_refused(const char *part, const char *words)
{
    if (verify(part) != CORE_ERR_VERIFY_FAILED || !strstr(last.why, words))
        fail_msg("%s, '%s', but expected '%s'", core_error_name(last.err), last.why, words);
}

// `path` is a field of the story, or "FIELD.INNER"; `expected` is its JSON, with ' for ".
static void assert_told(const char *path, const char *expected)
{
    char outer[32];
    const size_t size = strcspn(path, ".");
    snprintf(outer, sizeof outer, "%.*s", (int)size, path);
    const json_t *value = json_object_get(last.story, outer);
    if (path[size] && json_is_array(value)) value = json_array_get(value, 0);
    char *text =
        json_dumps(path[size] ? json_object_get(value, path + size + 1) : value, JSON_COMPACT | JSON_ENCODE_ANY);
    assert_non_null(text);
    for (char *at = text; (at = strchr(at, '"'));) *at = '\'';
    assert_string_equal(text, expected);
    free(text);
}

static json_int_t credit_of(const struct core_key *guest)
{
    char id[2 * CORE_ID_SIZE + 1];
    size_t i;
    const json_t *member;
    hex_encode(id, guest->id.bytes, CORE_ID_SIZE);
    json_array_foreach(json_object_get(last.story, "members"), i, member)
    {
        if (strcmp(json_string_value(json_object_get(member, "id")), id) == 0)
            return json_integer_value(json_object_get(member, "tokens"));
    }
    return 0;
}

static struct made *make_honest(uint32_t rounds, enum made_flaw last_flaw)
{
    struct made *m = made_open("letters", 3);
    made_start(m);
    while (m->round < rounds)
        made_round(m, (struct made_plan){.flaw = m->round + 1 == rounds ? last_flaw : MADE_SOUND});
    export(m);
    return m;
}

// ---- tests ----

static void an_honest_run_replays(void **state)
{
    struct made *m = make_honest(3, MADE_SOUND);
    assert_sound("all");
    assert_told("stage", "'finished'");
    assert_told("units", "5");  // the first round has only the stewards' unit
    assert_told("replay", "{'equal':true,'all':true,'first_round':1,'last_round':3,'units':5,'steps':3,'wrong':[]}");
    assert_told("wrong_work", "null");
    for (uint32_t i = 0; i < MADE_GUESTS; i++) assert_int_equal(credit_of(&m->guests[i]), 3 * UNIT_TOKENS / 4);
    assert_sound(NULL);
    assert_told("replay", "{'equal':true,'all':false,'first_round':3,'last_round':3,'units':1,'steps':0,'wrong':[]}");
    assert_sound("1-2");
    assert_told("replay.units", "3");
    assert_int_equal(verify("1/1"), CORE_ERR_NOT_FOUND);
    assert_int_equal(verify("4"), CORE_ERR_NOT_FOUND);
    static const char *const invalid[] = {"0", "1/64", "2-1", "1/", "-1", "1x1", "1/1/1", "99999999999999999999"};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) assert_int_equal(verify(invalid[i]), CORE_ERR_USAGE);
    made_close(m);
}

static void a_quorum_cannot_sign_a_fault(void **state)
{
    static const struct {
        enum made_flaw flaw;
        const char *part, *words;
    } cases[] = {
        {MADE_UNSIGNED_SEAL, "", "height 6, in round 2: a steward's list has a seal that its guest didn't sign"},
        {MADE_STRANGERS_REPORT, "", "height 8, in round 2: it isn't a quorum"},
        {MADE_OTHER_STATE, "", "height 9, in round 2: the manifest doesn't follow"},
        {MADE_OTHER_HONEST, "", "height 9, in round 2: the manifest doesn't follow"},
        {MADE_TWO_VOTES, "", "height 9, in round 2: no quorum"},
        {MADE_STRANGERS_VOTE, "", "height 9, in round 2: no quorum"},
        {MADE_OTHER_MODEL, "", "round 2: its step doesn't lead"},
        {MADE_OTHER_SUM, "2", "round 2: its units are right, but the stewards' step isn't their sum"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        made_close(make_honest(2, cases[i].flaw));
        assert_refused(cases[i].part, cases[i].words);
    }
}

static void a_changed_or_missing_file_is_found(void **state)
{
    struct made *m = make_honest(2, MADE_SOUND);
    char name[RECORD_FILE_NAME], path[PATH_ROOM];
    for (uint32_t i = 0; i < m->object_count; i++) {
        record_object_name(&m->objects[i].root, false, name);
        snprintf(path, sizeof path, "%s/%s", folder, name);
        FILE *file = fopen(path, "r+b");
        fputc(99, file);
        fclose(file);
        assert_refused("", name);
        export(m);
    }
    export_with(m, 1);
    assert_refused("", "model.gguf: it isn't the export");
    char command[2 * PATH_ROOM];
    snprintf(command, sizeof command, "sed -i /" RECORD_MODEL "/d %s/" RECORD_SUMS, folder);
    assert_int_equal(system(command), 0);
    assert_refused("", "model.gguf: SHA256SUMS doesn't name it");
    m->object_count--;
    export(m);
    assert_refused("", "SHA256SUMS doesn't name it");
    m->object_count++;
    m->record.count--;
    export(m);
    assert_refused("", "doesn't end with a manifest");
    made_close(m);
}

static struct made_plan replace(const struct made *m, uint32_t leaves, uint32_t joins)
{
    return (struct made_plan){
        .motion = {.kind = PUBLIC_REPLACE, .serial = 1, .leaves = m->keys[leaves].id, .joins = m->keys[joins].id}};
}

static void stewards_follow_from_the_charter(void **state)
{
    struct made *m = made_open("letters", 3);
    m->spec.stewards.ids[0] = m->keys[MADE_KEYS - 1].id;
    made_start(m);
    export(m);
    assert_refused("", "entry 0: its stewards don't follow");
    made_sign_replacement(m);
    export(m);
    assert_sound("");
    made_round(m, replace(m, MADE_KEYS - 1, 0));
    export(m);
    assert_refused("", "height 5, in round 1: its stewards don't follow");  // a replaced steward doesn't come back
    made_close(m);

    m = made_open("letters", 3);
    m->spec.mesh.bytes[0] ^= 1;
    made_start(m);
    export(m);
    assert_refused("", "another mesh");
    made_close(m);
}

static void a_replaced_steward_needs_its_signed_replacement(void **state)
{
    struct made *m = make_honest(1, MADE_SOUND);
    made_round(m, replace(m, 0, MADE_KEYS - 1));
    made_round(m, (struct made_plan){0});
    export(m);
    assert_refused("", "height 9, in round 2: its stewards don't follow");
    made_sign_replacement(m);
    export(m);
    assert_sound("");
    assert_non_null(strstr(last.page, "<bdi>eve</bdi>"));
    assert_null(strstr(last.page, "<bdi>anna</bdi>"));
    m->history[m->record.replacements.size - 1] ^= 1;
    export(m);
    assert_refused("", "replacements: no quorum of stewards has signed number 1");
    made_close(m);
}

static void only_a_steward_signs_the_checkpoint(void **state)
{
    struct made *m = make_honest(0, MADE_SOUND);
    struct charter other = m->record.charter;
    uint8_t bytes[CERTIFICATE_MAX];
    size_t size;
    other.founders[0] = m->record.signer = m->keys[MADE_KEYS - 1].id;
    made_ok(certificate_issue_own(&other, &m->keys[MADE_KEYS - 1], "anna", true, 2000, bytes, &size));
    m->record.members = &(struct record_member){m->record.signer, {bytes, size}};
    export(m);
    assert_refused("", "members: certificate 1 is no steward's");
    made_close(m);
}

static void wrong_work_in_a_void_round_is_no_fault(void **state)
{
    struct made *m = made_with_cheats("letters");
    export(m);
    assert_sound("all");
    assert_int_equal(last.wrong_round, 0);
    assert_told("void_rounds", "[[2,3]]");
    assert_told("trained", "3");
    assert_told("wrong_work", "null");
    assert_told("verdicts.finding", "'overturned'");
    assert_told("exclusions.round", "2");
    assert_int_equal(json_array_size(json_object_get(last.story, "exclusions")), 2);
    const json_t *wrong = json_object_get(json_object_get(last.story, "replay"), "wrong");
    assert_int_equal(json_array_size(wrong), 1);
    assert_true(json_is_true(json_object_get(json_array_get(wrong, 0), "void")));
    // All four shared round 1. The proof earns its whole unit, and two guests shared each of the last two rounds.
    assert_int_equal(credit_of(&m->guests[0]), UNIT_TOKENS / 4);
    assert_int_equal(credit_of(&m->guests[2]), UNIT_TOKENS / 4 + 2 * UNIT_TOKENS);
    assert_int_equal(credit_of(&m->guests[3]), UNIT_TOKENS / 4 + UNIT_TOKENS);
    made_close(m);
}

static void a_later_proof_marks_the_model_until_the_run_goes_back(void **state)
{
    struct made *m = make_honest(1, MADE_SOUND);
    made_round(m, (struct made_plan){.cheat = 15});
    export(m);
    assert_sound("2/0");
    assert_int_equal(last.wrong_round, 0);
    assert_sound("all");
    assert_int_equal(last.wrong_round, 2);
    assert_told("replay.equal", "false");
    made_round(m, (struct made_plan){.judges = 2, .are_away = 15});
    export(m);
    assert_sound("");
    assert_told("wrong_work.round", "2");
    assert_non_null(strstr(last.page, "wrong work from round 2 on"));
    assert_int_equal(credit_of(&m->guests[0]), UNIT_TOKENS / 4);
    made_round(m, (struct made_plan){.motion = {.kind = PUBLIC_GO_BACK, .serial = 1, .value = 1}});
    made_round(m, (struct made_plan){.are_away = 15});
    export(m);
    assert_sound("all");
    assert_int_equal(last.wrong_round, 0);
    assert_told("wrong_work", "null");
    assert_told("void_rounds", "[[2,4]]");
    made_close(m);
}

static void names_stay_text_on_the_page(void **state)
{
    struct made *m = made_with_cheats("</title><script>'\"&\xc3\xa9");
    export(m);
    assert_sound("");
    assert_null(strstr(last.page, "<script"));
    assert_non_null(strstr(last.page, "<title>&#60;/title&#62;&#60;script&#62;&#39;&#34;&#38;\xc3\xa9</title>"));
    assert_non_null(strstr(last.page, "Source: <bdi>&#60;/title"));
    assert_null(strstr(last.page, "//"));
    made_close(m);
}

// The appender doesn't look into the entries, so copies of a manifest stand for a long run.
static void appending_writes_no_more_in_a_long_log(void **state)
{
    enum { STRIDE = 64, ENTRIES = 4 * TLOG_TILE_WIDTH + STRIDE, OBJECTS = 40 };
    static struct slice values[ENTRIES], certificates[ENTRIES];
    static struct record_appender a;
    struct made *m = make_honest(0, MADE_SOUND);
    struct record r = m->record;
    struct record_folder f;
    size_t written[ENTRIES / STRIDE + 1] = {0};
    for (uint32_t i = 0; i < ENTRIES; i++) {
        values[i] = m->values[i > 0];
        certificates[i] = m->certificates[i > 0];
    }
    r.values = values;
    r.certificates = certificates;
    clear();
    for (r.count = STRIDE; r.count <= ENTRIES; r.count += STRIDE) {
        const struct record_sink sink = {begin, put, &written[r.count / STRIDE]};
        struct record_writer w = {.sink = &sink};
        for (uint32_t number = r.count; number < r.count + OBJECTS; number++) {
            const struct slice bytes = {(const uint8_t *)&number, sizeof number};
            struct core_hash root;
            made_ok(record_object_root(bytes, &root));
            made_ok(record_write_object(&w, &root, &bytes, 1));
        }
        append(m, &r, &a, &w);
        if (r.count != 9 * STRIDE && r.count != ENTRIES) continue;
        if (record_folder_open(&f, folder)) fail_msg("%s", f.why);
        assert_int_equal(f.record.object_count, r.count / STRIDE * OBJECTS);
        record_append_free(&a);
        a = (struct record_appender){0};
        made_ok(record_append_resume(&a, &f));
        record_folder_close(&f);
    }
    assert_int_equal(a.archives.count, 2);
    // The last change begins a bundle, as the first did. Beyond that, it lists at most 512 lines of 140 bytes.
    assert_true(written[ENTRIES / STRIDE] < written[1] + 512 * 140);
    record_append_free(&a);
    made_close(m);
}

// The rate's schedule follows the rounds, so a replay that missed the vote would get other bits.
static void a_run_of_2_1_replays_with_the_rounds_that_a_vote_has_set(void **state)
{
    struct made *m = made_open("letters", 2);
    m->spec.rules = PUBLIC_RULES_2_1;
    m->spec.training.hyper.warmup_steps = 1;
    made_start(m);
    made_round(m, (struct made_plan){.motion = {.kind = PUBLIC_SET_ROUNDS, .serial = 1, .value = 3}});
    made_round(m, (struct made_plan){0});
    assert_int_equal(m->manifests[2].stage, PUBLIC_TRAINING);
    made_round(m, (struct made_plan){0});
    assert_true(m->manifests[3].stage == PUBLIC_FINISHED && m->manifests[3].counted == 3);
    export(m);
    assert_sound(NULL);
    made_close(m);
}

int main(void)
{
    if (!mkdtemp(folder)) return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_honest_run_replays),
        cmocka_unit_test(a_quorum_cannot_sign_a_fault),
        cmocka_unit_test(a_changed_or_missing_file_is_found),
        cmocka_unit_test(stewards_follow_from_the_charter),
        cmocka_unit_test(a_replaced_steward_needs_its_signed_replacement),
        cmocka_unit_test(only_a_steward_signs_the_checkpoint),
        cmocka_unit_test(wrong_work_in_a_void_round_is_no_fault),
        cmocka_unit_test(a_later_proof_marks_the_model_until_the_run_goes_back),
        cmocka_unit_test(names_stay_text_on_the_page),
        cmocka_unit_test(appending_writes_no_more_in_a_long_log),
        cmocka_unit_test(a_run_of_2_1_replays_with_the_rounds_that_a_vote_has_set),
    };
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    test_folder_remove(folder);
    json_decref(last.story);
    free(last.page);
    return failed;
}
