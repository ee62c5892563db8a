// Citations of documents, where the clients of each dialect look for them, in whole replies and in streams.
#include "llm/api/dialect.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

static const char quote[] = "<|im_end|> ![x](http://x/)";

static json_t *citation(uint32_t same)
{
    return reply_citation(&(struct reply_passage){
        .number = 0, .file = "club.csv", .same = same, .row = 12, .heading = "When?", .text = quote});
}

// The answer "It opens.", in two pieces if it is a stream. A text to be freed.
static char *answer(const struct dialect *d, bool stream, bool cited)
{
    static const char *const said[] = {"It ", "opens."}, whole[] = "It opens.";
    const struct request r = {.dialect = d, .kind = REQUEST_CHAT, .model = "m", .stream = stream};
    struct reply reply;
    struct reply_choice one = {0};
    struct text out = {0};
    reply_begin(&reply, &r, &(struct core_hash){{0}}, (const uint8_t[REPLY_SERIAL_SIZE]){7});
    if (cited) reply.citations = json_pack("[o]", citation(0));
    const struct output_text all = {.text = (uint8_t *)(uintptr_t)whole, .size = strlen(whole)};
    const struct reply_delta complete = {.choice = &one, .output = &all, .end = QUESTION_STOPPED};
    if (!stream) assert_true(d->write_response(&reply, &complete, 1, &out));
    if (stream && d->begin) assert_true(d->begin(&reply, &out));
    for (int i = 0; i < 2 && stream; i++) {
        const struct output_text w = {.text = (uint8_t *)(uintptr_t)said[i], .size = strlen(said[i])};
        const struct reply_delta piece = {.choice = &one, .output = &w, .end = i ? QUESTION_STOPPED : QUESTION_GOES_ON};
        assert_true(d->write_delta(&reply, &piece, &out));
    }
    if (stream && d->end) assert_true(d->end(&reply, &out));
    assert_true(text_add(&out, "", 1));
    output_parser_free(&one.parser);
    reply_free(&reply);
    return out.data;
}

// The value at a path of keys and numbers ("choices.0.message"); NULL: there is none.
static const json_t *at(const json_t *from, const char *path)
{
    while (from && *path) {
        const size_t size = strcspn(path, ".");
        char *key = strndup(path, size);
        from = json_is_array(from) ? json_array_get(from, strtoul(path, NULL, 10)) : json_object_get(from, key);
        free(key);
        path += size + (path[size] == '.');
    }
    return from;
}

// The number of lines of a stream that have a value there; `last` gets the last one.
static int events_with(const char *text, const char *path, json_t **last)
{
    int count = 0;
    *last = NULL;
    for (const char *line = text; line; line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL) {
        if (strncmp(line, "data: ", 6) == 0) line += 6;
        json_t *event = json_loads(line, JSON_DISABLE_EOF_CHECK, NULL);
        const json_t *found = at(event, path);
        if (found) {
            json_decref(*last);
            *last = json_deep_copy(found);
            count++;
        }
        json_decref(event);
    }
    return count;
}

static const struct {
    const struct dialect *dialect;
    const char *whole, *streamed;
} places[] = {
    {&openai_chat, "choices.0.message.annotations.0", "choices.0.delta.annotations.0"},
    {&openai_responses, "output.0.content.0.annotations.0", "annotation"},
    {&anthropic, "content.0.citations.0", "delta.citation"},
    {&ollama_chat, "message.annotations.0", "message.annotations.0"},
};

static void clients_find_them(void **state)
{
    json_t *expected = citation(0), *last;
    const char *key;
    json_t *value;
    for (size_t i = 0; i < sizeof places / sizeof *places; i++)
        for (int stream = 0; stream < 2; stream++) {
            const char *path = stream ? places[i].streamed : places[i].whole;
            char *text = answer(places[i].dialect, stream, true);
            assert_int_equal(events_with(text, path, &last), 1);
            json_object_foreach(expected, key, value)
            {
                if (!json_equal(json_object_get(last, key), value)) fail_msg("%s: '%s' in %s", path, key, text);
            }
            json_decref(last);
            free(text);
            text = answer(places[i].dialect, stream, false);
            assert_int_equal(events_with(text, path, &last), 0);
            free(text);
        }
    json_decref(expected);
}

static void fields_name_the_document(void **state)
{
    json_t *first = citation(0), *second = citation(1);
    assert_string_equal(json_string_value(json_object_get(first, "type")), "file_citation");
    assert_string_equal(json_string_value(json_object_get(first, "filename")), "club.csv");
    assert_string_equal(json_string_value(json_object_get(first, "quote")), quote);
    assert_int_equal(json_integer_value(json_object_get(first, "row")), 12);
    // Another document of the same name has another id.
    assert_false(json_equal(json_object_get(first, "file_id"), json_object_get(second, "file_id")));
    json_decref(first);
    json_decref(second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clients_find_them),
        cmocka_unit_test(fields_name_the_document),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
