// Answers as models write them, whole and a byte at a time: thoughts, words and calls come apart in the same way.
#include "llm/api/output_parser.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

static const struct chat_marks think = {"<think>", "</think>"}, channel = {"<|channel>thought", "<channel|>"};

#define QUOTE "<|\"|>"

// `calls`: name and arguments of each, one behind the other.
static const struct {
    enum chat_calls form;
    const struct chat_marks *thoughts;
    bool thinking, tools;
    const char *text, *thought, *said, *calls;
} cases[] = {
    {CALLS_UNKNOWN, NULL, false, false, " Well. ", "", " Well. ", ""},
    {CALLS_TAGGED, &think, false, false, "<think>\nhm, <b>\n</think>\n\nWell. ", "hm, <b>", "Well. ", ""},
    {CALLS_TAGGED, &think, false, false, "Well, <think>", "", "Well, <think>", ""},
    {CALLS_TAGGED, &think, false, false, "\n<thin", "", "\n<thin", ""},
    {CALLS_TAGGED, &think, true, false, "hm\n</think>\nWell.", "hm", "Well.", ""},
    {CALLS_TAGGED, &think, true, false, "hm, cut </thi", "hm, cut </thi", "", ""},
    {CALLS_TAGGED, &think, false, true,
     "<think>\n\n</think>\n\n<tool_call>\n{\"name\": \"f\", \"arguments\": {\"a\": 1}}\n</tool_call>", "", "",
     "f{\"a\": 1}"},
    {CALLS_NESTED, &think, true, true,
     "hm</think>\n\nSo\n<tool_call>\n<function=f>\n<parameter=text>\n12\n</parameter>\n<parameter=n>\n12\n</"
     "parameter>\n"
     "<parameter=l>\n[1, "
     "\"a\"]\n</parameter>\n</function>\n</tool_call>\n<tool_call>\n<function=g>\n</function>\n</tool_call>",
     "hm", "So", "f{\"text\": \"12\", \"n\": 12, \"l\": [1, \"a\"]}g{}"},
    {CALLS_NESTED, NULL, false, true, "<tool_call>\n<function=f>\n<param", "", "<tool_call>\n<function=f>\n<param", ""},
    {CALLS_PLAIN, NULL, false, true, "{\"name\": \"f\", \"parameters\": {\"a\": \"}\"}}", "", "", "f{\"a\": \"}\"}"},
    {CALLS_PLAIN, NULL, false, true,
     "<|python_tag|>{\"name\": \"f\", \"parameters\": {}}; {\"name\": \"g\", \"parameters\": {}}", "", "", "f{}g{}"},
    {CALLS_PLAIN, NULL, false, true, "{\"a\": 1} is JSON.", "", "{\"a\": 1} is JSON.", ""},
    {CALLS_PLAIN, NULL, false, true, "It's {\"name\": \"f\"}", "", "It's {\"name\": \"f\"}", ""},
    {CALLS_LISTED, NULL, false, true,
     "[TOOL_CALLS][{\"name\": \"f\", \"arguments\": {\"a\": [1]}}, {\"name\": \"g\", \"arguments\": {}}]", "", "",
     "f{\"a\": [1]}g{}"},
    {CALLS_LISTED, NULL, false, true, "So [TOOL_CALLS]f[ARGS]{\"a\": 1}[TOOL_CALLS]g[CALL_ID]x[ARGS]{}", "", "So",
     "f{\"a\": 1}g{}"},
    {CALLS_LISTED, NULL, false, false, "a [TOOL", "", "a [TOOL", ""},
    {CALLS_CHANNEL, NULL, false, true,
     "<|channel|>analysis<|message|>hm<|end|><|start|>assistant<|channel|>commentary to=functions.f "
     "<|constrain|>json<|message|>{\"a\": 1}",
     "hm", "", "f{\"a\": 1}"},
    {CALLS_CHANNEL, NULL, false, false,
     "<|channel|>analysis<|message|>hm<|end|><|start|>assistant<|channel|>final<|message|>Well.", "hm", "Well.", ""},
    {CALLS_CHANNEL, NULL, false, true, " to=functions.g<|channel|>commentary json<|message|>{}", "", "", "g{}"},
    {CALLS_BRACED, &channel, false, true,
     "<|channel>thought\nhm\n<channel|><|tool_call>call:f{a:" QUOTE "x, }y" QUOTE
     ",b:[1,true,{c:null}],d:2.5}<tool_call|><|tool_call>call:g{}<tool_call|>",
     "hm", "", "f{\"a\": \"x, }y\", \"b\": [1, true, {\"c\": null}], \"d\": 2.5}g{}"},
    {CALLS_BRACED, &channel, false, true, "<|tool_call>call:f{a:[}", "", "<|tool_call>call:f{a:[}", ""},
};

static void add(char all[256], const json_t *text)
{
    const size_t had = strlen(all);
    if (json_is_string(text)) snprintf(all + had, 256 - had, "%s", json_string_value(text));
}

static void read_by(size_t i, size_t step, const json_t *tools)
{
    struct output_parser r = {0};
    const struct answer_form form = {cases[i].form, cases[i].thoughts, cases[i].thinking,
                                     cases[i].tools ? (json_t *)tools : NULL};
    const size_t size = strlen(cases[i].text);
    char thought[256] = "", said[256] = "", calls[256] = "";
    for (size_t at = 0; at < size; at += step) {
        json_t *delta = json_object(), *call;
        size_t k;
        const size_t now = size - at < step ? size - at : step;
        assert_true(output_parser_add(&r, &form, "1", (struct slice){(const uint8_t *)cases[i].text + at, now},
                                      at + now == size, delta));
        add(thought, json_object_get(delta, "reasoning_content"));
        add(said, json_object_get(delta, "content"));
        json_array_foreach(json_object_get(delta, "tool_calls"), k, call)
        {
            add(calls, json_object_get(json_object_get(call, "function"), "name"));
            add(calls, json_object_get(json_object_get(call, "function"), "arguments"));
        }
        json_decref(delta);
    }
    if (strcmp(thought, cases[i].thought) != 0 || strcmp(said, cases[i].said) != 0 ||
        strcmp(calls, cases[i].calls) != 0)
        fail_msg("%s, by %zu: '%s' '%s' '%s'", cases[i].text, step, thought, said, calls);
    output_parser_free(&r);
}

static void answers_come_apart(void **state)
{
    json_t *tools = json_loads(
        "[{\"type\":\"function\",\"function\":{\"name\":\"f\",\"parameters\":{\"type\":\"object\",\"properties\":"
        "{\"text\":{\"type\":\"string\"}}}}}]",
        0, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        read_by(i, 1000, tools);
        read_by(i, 1, tools);
        read_by(i, 7, tools);
    }
    json_decref(tools);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(answers_come_apart)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
