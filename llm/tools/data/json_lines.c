#include "llm/tools/data/json_lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "llm/api/messages.h"
#include "llm/api/tools.h"
#include "core/check.h"
#include "core/json_text.h"
#include "llm/model/files/json.h"

// ---- a message ----

// A part of a message: Telegram's are strings, or objects with one.
static const json_t *part_of(const json_t *parts, size_t i)
{
    const json_t *part = json_array_get(parts, i);
    return json_is_string(part) ? part : json_object_get(part, "text");
}

// The text of a message: a string, or a list of text parts.
static bool says(const json_t *content)
{
    if (json_is_string(content)) return true;
    for (size_t i = 0; i < json_array_size(content); i++)
        if (!json_is_string(part_of(content, i))) return false;
    return json_array_size(content) > 0;
}

static void say(struct talks *talks, struct slice speaker, const json_t *content)
{
    struct text_buffer whole = {0};
    text_buffer_add(&whole, json_slice(content));
    for (size_t i = 0; i < json_array_size(content); i++) text_buffer_add(&whole, json_slice(part_of(content, i)));
    talks_say(talks, speaker, text_buffer_from(&whole, 0));
    text_buffer_free(&whole);
}

// OpenAI's role and content, ShareGPT's from and value.
static const json_t *who_of(const json_t *m)
{
    const json_t *role = json_object_get(m, "role");
    return role ? role : json_object_get(m, "from");
}

static const json_t *content_of(const json_t *m)
{
    const json_t *content = json_object_get(m, "content");
    return content ? content : json_object_get(m, "value");
}

static bool is_message(const json_t *m)
{
    return json_is_string(who_of(m)) && says(content_of(m));
}

static bool has_role(const json_t *m, const char *wanted)
{
    const char *role = talk_role(json_slice(who_of(m)));
    return role && strcmp(role, wanted) == 0;
}

// OpenAI's "weight" and axolotl's "train" mark answers that aren't to be learned.
static struct slice speaker_of(const json_t *m)
{
    const json_t *weight = json_object_get(m, "weight");
    const bool bad = (json_is_number(weight) && json_number_value(weight) == 0) ||
                     json_is_false(json_object_get(m, "train")) || json_is_false(json_object_get(m, "training"));
    return bad && has_role(m, "assistant") ? text_slice(DOCUMENT_BAD_ANSWER) : json_slice(who_of(m));
}

static bool of_telegram(const json_t *m)
{
    const char *type = json_string_value(json_object_get(m, "type"));
    return type && json_object_get(m, "date") && (strcmp(type, "message") == 0 || strcmp(type, "service") == 0);
}

// Skips images, Telegram's own notices and forwarded messages.
static bool say_telegram(struct talks *talks, const json_t *m)
{
    const json_t *who = json_object_get(m, "from"), *text = json_object_get(m, "text");
    const struct slice date = json_slice(json_object_get(m, "date"));
    if (!json_is_string(who) || !says(text) || json_object_get(m, "forwarded_from")) return false;
    if (json_is_string(text) && !label_trimmed(json_slice(text)).size) return false;
    talks->people = true;
    talks_day(talks, (struct slice){date.data, date.size < 10 ? date.size : 10});
    say(talks, json_slice(who), text);
    return true;
}

// ---- a conversation ----

static bool has_tools(const json_t *messages)
{
    for (size_t i = 0; i < json_array_size(messages); i++) {
        const json_t *m = json_array_get(messages, i);
        if (json_array_size(json_object_get(m, "tool_calls")) || json_is(json_object_get(m, "role"), "tool"))
            return true;
    }
    return false;
}

static bool is_talk(const json_t *messages)
{
    for (size_t i = 0; i < json_array_size(messages); i++)
        if (!is_message(json_array_get(messages, i))) return has_tools(messages);
    return json_array_size(messages) > 0;
}

// Whether one of the speakers is an assistant, or the speaker to learn.
static bool is_answered(const json_t *messages, const struct talks *talks)
{
    for (size_t i = 0; i < json_array_size(messages); i++) {
        const json_t *m = json_array_get(messages, i);
        if (has_role(m, "assistant") || (talks->speaker && json_is(who_of(m), talks->speaker))) return true;
    }
    return false;
}

// Tool calls and results become text as in API requests, so that training matches the later use.
static bool say_with_tools(const json_t *messages, struct talks *talks)
{
    struct request r = {0};
    struct request_error why;
    json_t *m;
    size_t i, next = 0;  // behind the last answer; results in a row become one message
    json_array_foreach(messages, i, m)
    {
        const char *role = talk_role(json_slice(json_object_get(m, "role")));
        if (role) json_object_set_new(m, "role", json_string(role));
    }
    const bool good = messages_read(&r, "messages", messages, &why);
    for (i = 0; good && i < r.message_count; i++) {
        const bool answers = label_same(r.messages[i].role, text_slice("assistant"));
        while (answers && !has_role(m = json_array_get(messages, next++), "assistant")) continue;
        talks_say(talks, answers ? speaker_of(m) : r.messages[i].role, r.messages[i].content);
    }
    request_free(&r);
    return good;
}

// ---- a record ----

struct record {
    json_t *fields;  // those of inner objects as "outer.inner"
    json_t *texts;   // of the values that are no strings
    struct columns_row rows[2];
    struct slice *names, *cells;
};

static json_t *field(const struct record *r, int column)
{
    if (column < 0) return NULL;
    return json_object_get(r->fields, (const char *)r->names[column].data);  // a name is one of its keys, with the 0
}

// The column of the first of these fields that the record has; -1: none.
static int find_field(const struct record *r, const char *names)
{
    for (size_t size; *names; names += size + (names[size] == ' ')) {
        size = strcspn(names, " ");
        for (int i = 0; i < r->rows[0].count; i++)
            if (r->names[i].size == size && !memcmp(r->names[i].data, names, size) && !json_is_null(field(r, i)))
                return i;
    }
    return -1;
}

// A number as people write it, a list as lines, an object as JSON.
static void add_value(struct text_buffer *out, const json_t *value)
{
    char *text = NULL;
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (i > 0) text_buffer_add(out, text_slice("\n"));
        add_value(out, json_array_get(value, i));
    }
    if (json_is_real(value))
        check(asprintf(&text, "%.15g", json_real_value(value)) > 0);
    else if (json_is_integer(value) || json_is_boolean(value) || json_object_size(value))
        text = json_dumps(value, JSON_ENCODE_ANY);
    text_buffer_add(out, text ? text_slice(text) : json_slice(value));
    free(text);
}

static void record_open(struct record *r, json_t *object)
{
    const char *key, *inner;
    json_t *value, *item;
    int count = 0;
    *r = (struct record){.fields = json_object(), .texts = json_array()};
    for (size_t i = 0; i < json_array_size(object) && i < COLUMNS_NAMED; i++)  // a row without names
        json_object_set(r->fields, columns_letter((int)i, (char[8]){0}), json_array_get(object, i));
    json_object_foreach(object, key, value)
    {
        json_t *only = json_array_size(value) == 1 && !is_talk(value) ? json_array_get(value, 0) : value;
        const bool nests =
            json_object_size(only) && !of_telegram(only) && strcmp(key, "choices") != 0 && strcmp(key, "tools") != 0;
        if (!nests) json_object_set(r->fields, key, value);
        json_object_foreach(nests ? only : NULL, inner, item)
        {
            char name[2 * COLUMNS_NAME];
            snprintf(name, sizeof name, "%s.%s", key, inner);
            json_object_set(r->fields, name, item);
        }
    }
    r->names = calloc(2 * json_object_size(r->fields) + 1, sizeof *r->names);
    check(r->fields && r->texts && r->names);
    r->cells = r->names + json_object_size(r->fields);
    json_object_foreach(r->fields, key, value)
    {
        struct text_buffer text = {0};
        // A list of answers has other wordings of the first one.
        const bool wordings = label_of((struct slice){(const uint8_t *)key, strcspn(key, ".")}) == LABEL_ANSWER;
        if (!json_is_string(value)) {
            add_value(&text, wordings && json_is_array(value) ? json_array_get(value, 0) : value);
            value = json_stringn_nocheck(text_buffer_string(&text), text.size);
            check(json_array_append_new(r->texts, value) == 0);
        }
        text_buffer_free(&text);
        r->names[count] = text_slice(key);
        r->cells[count++] = json_slice(value);
    }
    r->rows[0] = (struct columns_row){r->names, count};
    r->rows[1] = (struct columns_row){r->cells, count};
}

static void add_message(json_t *messages, const char *role, struct slice text)
{
    json_t *content = json_stringn_nocheck((const char *)text.data, text.size);
    json_array_append_new(messages, json_pack("{s:s, s:o}", "role", role, "content", content));
}

// The system message, with the tools that the assistant may call; an own first message is taken out of `messages`.
static void add_system(json_t *all, struct slice system, const json_t *tools, json_t *messages)
{
    json_t *parsed = json_is_string(tools) ? json_from_text(json_slice(tools), 0, NULL) : NULL;
    const struct request r = {.tools = parsed ? parsed : (json_t *)tools};
    const json_t *first = json_array_get(messages, 0);
    const bool own =
        json_array_size(r.tools) && !system.size && has_role(first, "system") && json_is_string(content_of(first));
    char *told =
        json_array_size(r.tools) ? tools_tell(&r, own ? json_slice(content_of(first)) : system, &system.size) : NULL;
    if (told) system.data = (uint8_t *)told;
    if (system.size > 0) add_message(all, "system", system);
    if (own) json_array_remove(messages, 0);
    json_decref(parsed);
    free(told);
}

// Writes a record whose question or answer is a list of messages. An answer that begins with a question is the whole.
static bool write_talk(const struct record *r, const struct columns *c, const json_t *tools, const struct document *d)
{
    json_t *all = json_array(), *answer = field(r, c->at[COLUMN_ANSWER]), *m, *value;
    json_t *question = c->asked_count ? field(r, c->asked[0]) : NULL;
    const char *key;
    size_t i;
    if (is_talk(answer) && !has_role(json_array_get(answer, 0), "assistant")) question = NULL;
    add_system(all, json_slice(field(r, c->at[COLUMN_SYSTEM])), tools, question ? question : answer);
    if (json_is_string(question)) add_message(all, "user", json_slice(question));
    json_array_extend(all, question);
    const size_t asked = answer ? json_array_size(all) : 0;
    if (answer && !json_is_array(answer)) add_message(all, "assistant", r->cells[c->at[COLUMN_ANSWER]]);
    json_array_extend(all, answer);
    const bool calls = has_tools(all);
    json_array_foreach(all, i, m)
    {
        if (i >= asked && row_is_bad(c, r->rows[1])) json_object_set_new(m, "weight", json_integer(0));
        json_object_foreach(m, key, value)
        {
            const char *read = strstr(" role from content value weight train training tool_calls tool_call_id", key);
            if (!read && !json_is_null(value)) rows_note_unused(d->totals, text_slice(key));
        }
        if (!calls) say(d->talks, speaker_of(m), content_of(m));
    }
    const bool good = !calls || say_with_tools(all, d->talks);
    talks_end(d->talks);
    json_decref(all);
    return good;
}

// Makes the record's messages its question, which another field may answer. False if it has none, or only such that
// nobody answers beside a text.
static bool find_messages(const struct record *r, bool earlier, const struct talks *talks, struct columns *c)
{
    const int at = find_field(r, "messages conversations conversation input.messages");
    const json_t *messages = field(r, at), *last = json_array_get(messages, json_array_size(messages) - 1);
    if (!is_talk(messages)) return false;
    if (!is_answered(messages, talks) && json_is_string(json_object_get(r->fields, "text"))) return false;
    if (earlier || !has_role(last, "user")) c->at[COLUMN_ANSWER] = -1;
    if (c->at[COLUMN_ANSWER] < 0) c->at[COLUMN_MARK] = find_field(r, "label kto_tag");
    c->at[COLUMN_SYSTEM] = find_field(r, "system");
    c->asked[0] = at;
    c->asked_count = 1;
    c->plain = true;
    return true;
}

static bool find_text(const struct record *r, const char *names, struct columns *c)
{
    const int at = find_field(r, names);
    if (!json_is_string(field(r, at))) return false;
    c->asked_count = 0;
    c->at[COLUMN_SYSTEM] = -1;
    c->at[COLUMN_ANSWER] = at;
    return true;
}

// The fields that mycel 1.1 read, in its order of preference. They also decide where several fields have known names.
static bool find_earlier(const struct record *r, bool earlier, const struct talks *talks, struct columns *c)
{
    static const char *const pairs[][2] = {
        {"instruction", "output"}, {"prompt", "completion"}, {"prompt", "response"}, {"question", "answer"}};
    const struct slice text = json_slice(json_object_get(r->fields, "text"));
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        const int question = find_field(r, pairs[i][0]), answer = find_field(r, pairs[i][1]);
        if (i == 1 && find_messages(r, earlier, talks, c)) return true;
        if (!json_is_string(field(r, question)) || !json_is_string(field(r, answer))) continue;
        const struct slice asked = label_trimmed(r->cells[question]);
        if (i > 0 && text.data && !(asked.size > 0 && memmem(text.data, text.size, asked.data, asked.size))) continue;
        c->at[COLUMN_SYSTEM] = find_field(r, "system");
        c->at[COLUMN_ANSWER] = answer;
        c->asked[0] = c->at[COLUMN_QUESTION] = question;
        c->asked[1] = i == 0 ? find_field(r, "input") : -1;
        c->asked_count = 1 + (c->asked[1] >= 0);
        return true;
    }
    return find_text(r, "text", c);
}

// Where the chosen fields are missing altogether, the record is one of another file's form.
static bool find_fields(const struct record *r, const struct document *d, struct columns *c, char why[JSON_WHY])
{
    struct columns_choice choice = *d->choice;
    size_t header;
    choice.earlier = false;
    choice.fields = true;
    if (choice.question || choice.answer) {
        if (columns_find(r->rows, 2, &choice, c, &header, why)) return ++d->totals->chosen;
        if (!d->totals->missing[0]) memcpy(d->totals->missing, why, JSON_WHY);
        if (c->asked_count > 0) return false;
        choice.question = choice.answer = NULL;
    }
    const bool named = columns_find(r->rows, 2, &choice, c, &header, why);
    bool found = why[0] ? find_earlier(r, false, d->talks, c)
                        : find_messages(r, false, d->talks, c) || named || is_talk(field(r, c->at[COLUMN_ANSWER])) ||
                              find_text(r, "text chosen", c);
    struct columns old = *c;
    if (d->choice->earlier && find_earlier(r, true, d->talks, &old)) {
        for (int i = 0; i < r->rows[0].count; i++) old.outdated |= columns_use(c, i) != columns_use(&old, i);
        *c = old;
        found = true;
    }
    if (found || d->totals->missing[0]) return found && !(why[0] = 0);
    snprintf(d->totals->missing, COLUMNS_WHY,
             "its records have no known fields; use --raw for plain text, or name them by --question FIELD and "
             "--answer FIELD, or a text by --answer alone");
    columns_list(r->rows[0], true, d->totals->missing);
    return why[0] = 0;
}

static enum json_line write_record(struct record *r, const struct document *d, char why[JSON_WHY])
{
    struct columns c;
    if (!find_fields(r, d, &c, why)) return why[0] ? JSON_LINE_BROKEN : JSON_LINE_WITHOUT;
    const bool talk = (c.asked_count > 0 && is_talk(field(r, c.asked[0]))) || is_talk(field(r, c.at[COLUMN_ANSWER]));
    const int tools = talk ? find_field(r, "tools input.tools") : -1;
    c.outdated |= d->choice->earlier && json_array_size(field(r, tools));
    if (talk && c.asked_count > 1) c.asked_count = 1;
    c.at[COLUMN_GROUP] = d->choice->earlier ? -1 : tools;  // so it counts as read
    rows_note(d->totals, r->rows, 2, 1, &c, true);
    if (talk) return write_talk(r, &c, field(r, c.at[COLUMN_GROUP]), d) ? JSON_LINE_READ : JSON_LINE_WITHOUT;
    return row_write(&c, r->rows[1], true, d->talks, why) ? JSON_LINE_READ : JSON_LINE_BROKEN;
}

// ---- lines and entries ----

// Formats that programs write instead of JSON; NULL if it is none of them.
static const char *known_mistake(struct slice line)
{
    line = label_trimmed(line);
    if (text_begins(line, "{'")) return "invalid JSON: single quotes, as Python prints them; write it with json.dumps";
    if (text_ends(line, "},")) return "invalid JSON: a comma follows the object; only a list, in [ and ], has them";
    return NULL;
}

static json_t *parse(struct slice line, char why[JSON_WHY])
{
    json_error_t error;
    json_t *object = json_from_text(line, JSON_ALLOW_NUL, &error);
    if (object) return object;
    const char *known = known_mistake(line);
    snprintf(why, JSON_WHY, "%s", known ? known : error.text);
    // The error without the quoted part of the line.
    char *quoted = known ? NULL : strstr(why, " near ");
    if (quoted) *quoted = 0;
    return NULL;
}

enum json_line json_line_read(struct slice line, const struct document *d, bool record, bool *telegram,
                              char why[JSON_WHY])
{
    struct record r;
    if (label_trimmed(line).size == 0) return JSON_LINE_EMPTY;
    json_t *object = parse(line, why);
    if (!object) return JSON_LINE_BROKEN;
    const json_t *messages = json_object_get(object, "messages");
    enum json_line read = JSON_LINE_WITHOUT;
    if (record && of_telegram(json_array_get(messages, 0))) {
        read = JSON_LINE_READ;
        for (size_t i = 0; i < json_array_size(messages); i++) say_telegram(d->talks, json_array_get(messages, i));
        talks_end(d->talks);
        talks_drop(d->talks);
    } else if (record) {
        record_open(&r, object);
        read = write_record(&r, d, why);
        json_decref(r.fields);
        json_decref(r.texts);
        free(r.names);
    }
    if (read == JSON_LINE_WITHOUT && telegram && of_telegram(object)) {
        *telegram = true;
        read = say_telegram(d->talks, object) ? JSON_LINE_READ : JSON_LINE_EMPTY;
    } else if (read == JSON_LINE_WITHOUT && telegram && is_message(object)) {
        say(d->talks, speaker_of(object), content_of(object));
        read = JSON_LINE_READ;
    }
    json_decref(object);
    return read;
}

bool json_line_begins(struct slice head)
{
    static const char *const names[] = {"\"text\"",        "\"messages\"", "\"conversations\"", "\"conversation\"",
                                        "\"instruction\"", "\"prompt\"",   "\"question\""};
    // The first line may be incomplete: its first name is enough.
    const struct slice line = label_trimmed(text_next_line(&head));
    for (size_t i = 0; text_begins(line, "{") && i < sizeof names / sizeof *names; i++)
        if (text_begins(label_trimmed(text_from(line, 1)), names[i])) return true;
    return false;
}
