// Persons' API keys: what each may ask, how much a day, until when; and what is left of it after a restart.
#include "llm/node/serve/http/person_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "unit_test.h"

#include "node/home/home.h"

enum { NOW_S = 1797987600, HOUR_S = 3600, DAY_S = 24 * HOUR_S };

static const struct person_day today = {NOW_S - HOUR_S, NOW_S + 5 * HOUR_S},
                               tomorrow = {NOW_S + 5 * HOUR_S, NOW_S + 29 * HOUR_S};

static struct home home;

static int open_home(void **state)
{
    char folder[] = "/tmp/mycel-test-persons-XXXXXX";
    return mkdtemp(folder) && !home_open_new(&home, folder) ? 0 : -1;
}

static int remove_home(void **state)
{
    char command[HOME_PATH_SIZE + 16];
    home_close(&home);
    snprintf(command, sizeof command, "rm -rf %s", home.path);
    return system(command);
}

static struct core_hash make(struct person_keys *p, const char *name, const char *model, uint64_t day_tokens)
{
    struct person_key wish = {.made_s = NOW_S, .end_s = NOW_S + 30 * DAY_S, .day_tokens = day_tokens};
    char key[PERSON_KEY_SIZE];
    snprintf(wish.name, sizeof wish.name, "%s", name);
    wish.models = model ? json_pack("[s]", model) : json_array();
    assert_int_equal(person_keys_make(p, &wish, key), CORE_ERR_OK);
    json_decref(wish.models);
    assert_int_equal(strlen(key), PERSON_KEY_SIZE - 2);
    return hash_bytes(key, strlen(key));
}

static void a_key_has_models_a_limit_and_an_end(void **state)
{
    struct person_keys p;
    char why[160];
    person_keys_open(&p, &home);
    assert_false(person_keys_any(&p));
    const struct core_hash anna = make(&p, "anna", "smol", 100), ben = make(&p, "ben", NULL, 0);
    assert_true(person_keys_any(&p));
    assert_true(person_keys_find(&p, &anna, NOW_S, why) && !why[0]);
    assert_false(person_keys_find(&p, &(struct core_hash){{0}}, NOW_S, why));
    assert_true(person_keys_allow(&p, &anna, "smol") && person_keys_allow(&p, &ben, "other"));
    assert_false(person_keys_allow(&p, &anna, "other"));
    // What the cache had costs nothing.
    person_keys_count(&p, &anna, &today, NOW_S, 90, 50, 59);
    assert_int_equal(person_keys_wait(&p, &anna, &today, NOW_S, 0, why), 0);
    assert_int_equal(person_keys_wait(&p, &anna, &today, NOW_S, 1, why), 5 * HOUR_S);
    person_keys_count(&p, &anna, &today, NOW_S, 0, 0, 1);
    assert_int_equal(person_keys_wait(&p, &anna, &today, NOW_S, 0, why), 5 * HOUR_S);
    assert_non_null(strstr(why, "'anna' has used today's 100 tokens"));
    assert_int_equal(person_keys_wait(&p, &anna, &tomorrow, tomorrow.since_s, 0, why), 0);
    assert_int_equal(person_keys_wait(&p, &ben, &today, NOW_S, 0, why), 0);
    assert_true(person_keys_find(&p, &anna, NOW_S + 30 * DAY_S, why) && strstr(why, "was valid until"));
    person_keys_close(&p, &home);
}

static void counts_survive_a_restart_and_a_new_key(void **state)
{
    struct person_keys p;
    char why[160];
    person_keys_open(&p, &home);  // as the case before has left it
    const struct core_hash fresh = make(&p, "anna", NULL, 100);
    assert_true(person_keys_wait(&p, &fresh, &today, NOW_S, 0, why) > 0);
    json_t *all = person_keys_json(&p, &today), *anna = json_array_get(all, 0);
    assert_int_equal(json_array_size(all), 2);
    assert_int_equal(json_integer_value(json_object_get(anna, "questions")), 2);
    assert_int_equal(json_integer_value(json_object_get(anna, "used_today")), 100);
    json_decref(all);
    assert_true(person_keys_revoke(&p, "anna", NOW_S));
    assert_false(person_keys_revoke(&p, "anna", NOW_S) || person_keys_revoke(&p, "eve", NOW_S));
    person_keys_close(&p, &home);
    person_keys_open(&p, &home);
    assert_true(person_keys_find(&p, &fresh, NOW_S, why) && strstr(why, "was revoked"));
    // A revoked key's place goes to somebody else when the table is full.
    char name[16];
    for (int i = 0; i < PERSON_KEYS_MAX - 1; i++) {
        snprintf(name, sizeof name, "p%d", i);
        make(&p, name, NULL, 0);
    }
    assert_false(person_keys_find(&p, &fresh, NOW_S, why));
    struct person_key one = {.name = "more", .models = json_array()};
    char key[PERSON_KEY_SIZE];
    assert_int_equal(person_keys_make(&p, &one, key), CORE_ERR_LIMIT);
    one.made_s = NOW_S + 30 * DAY_S - 1;  // an expired key's place, too
    assert_int_equal(person_keys_make(&p, &one, key), CORE_ERR_LIMIT);
    one.made_s++;
    assert_int_equal(person_keys_make(&p, &one, key), CORE_ERR_OK);
    snprintf(one.name, sizeof one.name, "a\nb");
    assert_int_equal(person_keys_make(&p, &one, key), CORE_ERR_USAGE);
    json_decref(one.models);
    person_keys_close(&p, &home);
}

// Whoever damages the table, or fills the disk, doesn't open the API to everybody.
static void a_damaged_table_opens_nothing(void **state)
{
    static const char cut[] = "{\"schema\": 1, \"persons\": [{\"name\": \"anna\"";
    struct person_keys p;
    assert_int_equal(home_write(&home, "persons", (struct slice){(const uint8_t *)cut, sizeof cut - 1}), CORE_ERR_OK);
    person_keys_open(&p, &home);
    assert_true(person_keys_any(&p) && p.unreadable);
    make(&p, "anna", NULL, 0);
    person_keys_close(&p, &home);
    person_keys_open(&p, &home);
    assert_true(person_keys_any(&p) && !p.unreadable);
    person_keys_close(&p, &home);
}

static void a_day_begins_at_midnight(void **state)
{
    setenv("TZ", "Europe/Berlin", 1);
    tzset();
    const uint64_t noon_s = 1774782000;  // 29 March 2026, 13:00 in Berlin: a day of 23 hours
    const struct person_day day = person_day_of(noon_s);
    assert_int_equal(day.until_s - day.since_s, 23 * HOUR_S);
    assert_true(day.since_s < noon_s && noon_s < day.until_s);
    assert_int_equal(person_day_of(day.until_s).since_s, day.until_s);
    assert_int_equal(person_day_of(day.until_s - 1).since_s, day.since_s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_has_models_a_limit_and_an_end),
        cmocka_unit_test(counts_survive_a_restart_and_a_new_key),
        cmocka_unit_test(a_damaged_table_opens_nothing),
        cmocka_unit_test(a_day_begins_at_midnight),
    };
    return cmocka_run_group_tests(tests, open_home, remove_home);
}
