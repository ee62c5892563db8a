#include "llm/node/models/run_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"

enum { STATE_BYTES_MOST = 4096 };

static const char state_file[] = "test", rows_file[] = "test-rows";
static const char *const stages[] = {
    [RUN_TEST_BEFORE] = "before", [RUN_TEST_AFTER] = "after", [RUN_TEST_OVER] = "over"};

enum core_err run_test_write_rows(const struct home *home, const struct core_hash *run, struct slice rows)
{
    char name[RUN_FILE_NAME];
    run_file_name(name, run, rows_file);
    return home_write(home, name, rows);
}

enum core_err run_test_read_rows(const struct home *home, const struct core_hash *run, uint8_t **rows, size_t *size)
{
    char name[RUN_FILE_NAME];
    run_file_name(name, run, rows_file);
    return home_read(home, name, RUN_TEST_BYTES_MOST, rows, size);
}

static json_t *count_json(json_int_t count)
{
    return count == RUN_TEST_UNKNOWN ? json_null() : json_integer(count);
}

json_t *run_test_json(const struct run_test *t)
{
    if (t->stage == RUN_TEST_NONE) return json_null();
    return json_pack("{s:s, s:I, s:o, s:b, s:o, s:o, s:o, s:o, s:I, s:o, s:s?}", "stage", stages[t->stage], "rows",
                     t->rows, "in_data", count_json(t->in_data), "at_home", t->at_home, "before", count_json(t->before),
                     "right", count_json(t->right), "round", count_json(t->round), "unfit", count_json(t->unfit),
                     "scored", t->scored, "task", hash_is_zero(&t->task) ? json_null() : json_hash(&t->task), "failure",
                     t->failure[0] ? t->failure : NULL);
}

// A failing disk is reported where the run's own files are written.
void run_test_save(const struct home *home, const struct core_hash *run, const struct run_test *t)
{
    char name[RUN_FILE_NAME];
    json_t *state = run_test_json(t);
    char *text = json_dumps(state, JSON_COMPACT);
    run_file_name(name, run, state_file);
    if (text) (void)!home_write(home, name, (struct slice){(uint8_t *)text, strlen(text)});
    free(text);
    json_decref(state);
    run_file_name(name, run, rows_file);
    if (t->stage == RUN_TEST_OVER) home_remove(home, name);
}

static json_int_t count_in(const json_t *state, const char *key)
{
    const json_t *count = json_object_get(state, key);
    return json_is_integer(count) ? json_integer_value(count) : RUN_TEST_UNKNOWN;
}

static const char *text_in(const json_t *state, const char *key)
{
    const char *text = json_string_value(json_object_get(state, key));
    return text ? text : "";
}

struct run_test run_test_load(const struct home *home, const struct core_hash *run)
{
    char name[RUN_FILE_NAME];
    uint8_t *data;
    size_t size;
    run_file_name(name, run, state_file);
    if (home_read(home, name, STATE_BYTES_MOST, &data, &size)) return (struct run_test){0};
    json_t *state = json_loadb((const char *)data, size, 0, NULL);
    struct run_test t = {.at_home = !json_is_false(json_object_get(state, "at_home")),
                         .rows = count_in(state, "rows"),
                         .in_data = count_in(state, "in_data"),
                         .before = count_in(state, "before"),
                         .right = count_in(state, "right"),
                         .unfit = count_in(state, "unfit"),
                         .round = count_in(state, "round"),
                         .scored = count_in(state, "scored")};
    for (int i = RUN_TEST_BEFORE; i <= RUN_TEST_OVER && t.rows > 0; i++)
        if (strcmp(text_in(state, "stage"), stages[i]) == 0) t.stage = (enum run_test_stage)i;
    if (!hex_decode(t.task.bytes, CORE_HASH_SIZE, text_in(state, "task"))) t.task = (struct core_hash){{0}};
    snprintf(t.failure, sizeof t.failure, "%s", text_in(state, "failure"));
    json_decref(state);
    free(data);
    return t;
}
