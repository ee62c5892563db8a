// Chat templates: what they write is what jinja2 writes (tests/golden/templates.py), what they can't do is said by its
// line, and a stranger's program gets no more time, memory or depth than it may have.
#include "llm/model/jinja/jinja.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "llm/model/config.h"

#define GOLDEN "tests/golden/templates.json"

static struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static enum core_err run(const char *source, const struct jinja_values *values, struct jinja_text *out, char *why)
{
    struct jinja *j;
    *out = (struct jinja_text){0};
    enum core_err err = jinja_open(&j, of(source), why);
    if (!err) err = jinja_run(j, values, out, why);
    jinja_close(j);
    return err;
}

static void templates_write_what_jinja2_writes(void **state)
{
    json_error_t error;
    json_t *golden = json_load_file(GOLDEN, 0, &error), *one;
    size_t i, wrong = 0;
    if (!golden) fail_msg("%s: %s", GOLDEN, error.text);
    const struct jinja_values values = {.given = json_object_get(golden, "values"),
                                        .now_s = (uint64_t)json_integer_value(json_object_get(golden, "now"))};
    json_array_foreach(json_object_get(golden, "cases"), i, one)
    {
        const char *name = json_string_value(json_object_get(one, "name"));
        const json_t *text = json_object_get(one, "text");
        char why[CONFIG_WHY_SIZE] = "", line[64];
        struct jinja_text out;
        const enum core_err err = run(json_string_value(json_object_get(one, "template")), &values, &out, why);
        snprintf(line, sizeof line, "line %d of its", (int)json_integer_value(json_object_get(one, "line")));
        const bool good = text ? !err && out.size == json_string_length(text) &&
                                     memcmp(out.text, json_string_value(text), out.size) == 0
                               : err && strncmp(why, line, strlen(line)) == 0;
        if (!good)
            print_error("%s: %s\n   not %s\n", name, err ? why : (char *)out.text,
                        text ? json_string_value(text) : line);
        wrong += !good;
        jinja_text_free(&out);
    }
    assert_true(i > 50);
    assert_int_equal(wrong, 0);
    json_decref(golden);
}

// Whose byte is which: a person's never counts as the template's, whatever is done with it.
static void marks_tell_who_said_what(void **state)
{
    static const struct {
        const char *template, *marks;  // G: given, S: by an assistant, A: within {% generation %}, .: the template's
    } cases[] = {
        {"<{{ messages[0].content }}>", ".GG."},
        {"{{ ('<' + messages[0].content + '>') | upper | trim }}", ".GG."},
        {"{{ messages[0].content[1:] ~ '!' }}{{ messages[0].content | replace('i', 'x') }}", "G.G."},
        {"{{ messages[1].content }}{{ messages[1].role | length }}", "SS."},
        {"{{ bos }}{{ [messages[0].content, '|'] | join }}", "..GG."},
        {"{{ messages[0].content | tojson }}", ".GG."},
        {"{% generation %}a{{ messages[1].content }}{% endgeneration %}b", "AZZ."},
        {"{{ messages[0].content.split('i')[0] }}{% macro m(x) %}{{ x }},{% endmacro %}{{ m(messages[0].content) }}",
         "GGG."},
    };
    json_t *given = json_pack("{s:[{s:s, s:s}, {s:s, s:s}]}", "messages", "role", "user", "content", "Hi", "role",
                              "assistant", "content", "Ho");
    json_t *own = json_pack("{s:s}", "bos", "^^");
    const struct jinja_values values = {.given = given, .own = own};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct jinja_text out;
        char why[CONFIG_WHY_SIZE] = "", marks[64] = "";
        if (run(cases[i].template, &values, &out, why)) fail_msg("%s", why);
        for (size_t k = 0; k < out.size; k++)
            marks[k] = ".GAASSZZ"[out.marks[k] & JINJA_SAID ? 4 + (out.marks[k] & 2) : out.marks[k]];
        assert_string_equal(marks, cases[i].marks);
        jinja_text_free(&out);
    }
    json_decref(given);
    json_decref(own);
}

static void strangers_get_no_more_than_they_may_have(void **state)
{
    static const char *const endless[] = {
        "{% for i in range(1000000) %}{% for k in range(1000000) %}{% endfor %}{% endfor %}",
        "{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}",
        "{% set ns = namespace(t='aaaaaaaa') %}{% for i in range(99) %}{% set ns.t = ns.t + ns.t %}{% endfor %}",
        "{{ 'a' * 2000000000 }}",
        "{{ range(2000000000) | length }}",
        "{{ 9 ** 99 }}",
        "{% set ns = namespace() %}{% for i in range(9999) %}{% set ns.a = [ns.a] %}{% endfor %}{{ ns.a }}",
        "{% set ns = namespace(t='a') %}{% for i in range(99999999) %}{% set ns.t = ns.t ~ 'a' %}{% endfor %}",
    };
    json_t *given = json_object();
    const struct jinja_values values = {.given = given};
    char why[CONFIG_WHY_SIZE], deep[4001] = "{{ ";
    struct jinja_text out;
    for (size_t i = 0; i < sizeof endless / sizeof *endless; i++)
        assert_int_equal(run(endless[i], &values, &out, why), CORE_ERR_LIMIT);
    memset(deep + 3, '(', 1990);
    memset(deep + 1993, ')', 1990);
    memcpy(deep + 3983, "}}", 3);
    assert_int_equal(run(deep, &values, &out, why), CORE_ERR_UNSUPPORTED);
    json_decref(given);
}

static void a_day_of_its_own_is_kept(void **state)
{
    json_t *given = json_object();
    struct jinja_text out;
    char why[CONFIG_WHY_SIZE];
    const struct jinja_values values = {.given = given, .now_s = 86400, .keeps_day = true};
    assert_int_equal(run("{{ strftime_now is defined }} {{ strftime_now('%d.%m.') }}", &values, &out, why),
                     CORE_ERR_OK);
    assert_int_equal(out.size, 12);
    assert_memory_equal(out.text, "False 02.01.", 12);
    jinja_text_free(&out);
    json_decref(given);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(templates_write_what_jinja2_writes),
        cmocka_unit_test(marks_tell_who_said_what),
        cmocka_unit_test(strangers_get_no_more_than_they_may_have),
        cmocka_unit_test(a_day_of_its_own_is_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
