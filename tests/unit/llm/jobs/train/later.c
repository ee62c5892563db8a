// What later programs say to this one: jobs of a kind or with settings that it doesn't know do no harm, and
// descriptions aren't told to who can't read them.
#include "unit/llm/jobs/train/lone_peer.h"

#include <string.h>

#include "runs/description.h"
#include "llm/jobs/train/model_spec.h"

static struct peer *peer;
static struct outbox out;

static int setup(void **state)
{
    const struct core_key key = key_of(1);
    struct peer_options options = lone_peer(&key);
    options.accepts = NULL;
    if (outbox_open(&out, PEER_OUTBOX_EFFECTS, PEER_OUTBOX_BYTES) || peer_open(&peer, &options, 1000)) return 1;
    peer_start(peer, 1000, &out);
    outbox_reset(&out);
    return 0;
}

static int teardown(void **state)
{
    peer_close(peer);
    outbox_close(&out);
    return 0;
}

// Another peer tells a description, as it would when it was pulled.
static enum core_err told(struct slice description, const struct core_hash *run)
{
    const struct core_key from = key_of(2);
    struct message m = {.type = MESSAGE_RUN_DECISION};
    m.run_decision = (struct message_run_decision){.run = *run, .value = description};
    enum core_err err = peer_message(peer, &from.id, &m, 1010, &out);
    outbox_reset(&out);
    return err;
}

static void jobs_that_are_not_known_are_passed_over(void **state)
{
    static uint8_t bytes[DESCRIPTION_LIMIT];
    const struct core_key maker = key_of(3);
    const uint16_t numbers[] = {77, RUN_SPEC_KIND};  // no such kind; one with a field that isn't known
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct core_hash run;
        struct writer w = writer_over(bytes, sizeof bytes);
        description_begin(&w, &(struct description){.level = 9, .kind = numbers[i], .creator = maker.id});
        description_put_number(&w, 99, 5);
        description_end(&w, &maker, &run);
        assert_int_equal(told((struct slice){bytes, w.size}, &run), CORE_ERR_OK);
        assert_false(peer_resting_find(peer, &run));
        assert_null(peer_job_at(peer, 0, &train_kind));
        // What isn't sound costs whoever tells it.
        bytes[w.size - 1] ^= 1;
        assert_int_equal(told((struct slice){bytes, w.size}, &run), CORE_ERR_MALFORMED);
        bytes[w.size - 1] ^= 1;
        assert_int_equal(told((struct slice){bytes, w.size - 5}, &run), CORE_ERR_MALFORMED);
    }
}

static void fields_come_in_order_and_once(void **state)
{
    static uint8_t bytes[DESCRIPTION_LIMIT];
    const struct core_key maker = key_of(3);
    static const uint16_t tags[][2] = {{1, 2}, {2, 1}, {2, 2}, {0, 65535}};
    for (size_t i = 0; i < 4; i++) {
        struct core_hash run, again;
        struct description d;
        struct writer w = writer_over(bytes, sizeof bytes);
        description_begin(&w, &(struct description){.level = 1, .kind = 5, .creator = maker.id, .created_ms = 44});
        for (int k = 0; k < 2; k++) description_put_number(&w, tags[i][k], 7);
        description_end(&w, &maker, &run);
        const bool sound = tags[i][0] < tags[i][1];
        assert_int_equal(description_read((struct slice){bytes, w.size}, &d, &again),
                         sound ? CORE_ERR_OK : CORE_ERR_MALFORMED);
        if (!sound) continue;
        uint16_t tag;
        struct slice value;
        assert_true(hash_equal(&run, &again) && d.kind == 5 && d.level == 1 && d.created_ms == 44);
        for (int k = 0; k < 2; k++) {
            assert_true(description_field(&d, &tag, &value));
            assert_true(tag == tags[i][k] && description_number(&d, value) == 7);
        }
        assert_false(description_field(&d, &tag, &value));
    }
}

static void words_are_signed_by_who_says_them(void **state)
{
    uint8_t bytes[STATEMENT_LIMIT];
    const struct core_key author = key_of(4);
    struct statement statement = {.run = hash_bytes("r", 1),
                                  .place = 12,
                                  .what = 3,
                                  .body = {(const uint8_t *)"abc", 3}},
                     back;
    struct writer w = writer_over(bytes, sizeof bytes);
    statement_encode(&w, &statement, &author);
    assert_int_equal(statement_decode((struct slice){bytes, w.size}, &back), CORE_ERR_OK);
    assert_true(back.place == 12 && back.what == 3 && id_equal(&back.author, &author.id) && back.body.size == 3);
    assert_memory_equal(back.body.data, "abc", 3);
    for (size_t i = 0; i < w.size; i++) {
        bytes[i] ^= 8;
        assert_int_not_equal(statement_decode((struct slice){bytes, w.size}, &back), CORE_ERR_OK);
        bytes[i] ^= 8;
        assert_int_not_equal(statement_decode((struct slice){bytes, i}, &back), CORE_ERR_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(jobs_that_are_not_known_are_passed_over, setup, teardown),
        cmocka_unit_test(fields_come_in_order_and_once),
        cmocka_unit_test(words_are_signed_by_who_says_them),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
