#include "llm/tools/data/talk.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/check.h"
#include "core/utf8.h"
#include "llm/tools/data/labels.h"

// A chat's day that is longer becomes several conversations: a model's context holds far less, and memory stays level.
enum { MESSAGES_MOST = 1000, BYTES_MOST = 1 << 20, TOLD = 8 };

static struct slice composed(struct talks *t, struct slice name, uint8_t made[UNICODE_GROWTH * TALK_NAME])
{
    size_t ascii = 0, size;
    while (ascii < name.size && name.data[ascii] < 0x80) ascii++;
    if (ascii == name.size || name.size >= TALK_NAME || utf8_good(name) < name.size) return name;
    if (!t->letters) t->letters = unicode_new();
    check(t->letters);
    if (unicode_is_composed(t->letters, name) || unicode_compose(t->letters, name, made, &size)) return name;
    return (struct slice){made, size};
}

void talks_open(struct talks *t, struct written *out, const char *speaker)
{
    uint8_t made[UNICODE_GROWTH * TALK_NAME];
    *t = (struct talks){.out = out, .speaker = speaker};
    if (!speaker) return;
    const struct slice name = composed(t, (struct slice){(const uint8_t *)speaker, strlen(speaker)}, made);
    if (name.data != made) return;
    memcpy(t->composed, made, name.size);  // its end is there
    t->speaker = t->composed;
}

void talks_close(struct talks *t)
{
    free(t->messages);
    text_buffer_free(&t->bytes);
    text_buffer_free(&t->joined);
    unicode_free(t->letters);
    talks_open(t, NULL, NULL);
}

void talks_drop(struct talks *t)
{
    t->count = t->bytes.size = 0;
    t->day[0] = 0;
    t->next_day = false;
    t->people = false;
}

size_t talk_lines(uint8_t *text, size_t size)
{
    size_t to = 0;
    if (size == 0 || !memchr(text, '\r', size)) return size;
    for (size_t i = 0; i < size; i++)
        if (text[i] != '\r' || i + 1 == size || text[i + 1] != '\n') text[to++] = text[i];
    return to;
}

static bool awaits(const struct talks *t, struct slice speaker);

void talks_say(struct talks *t, struct slice speaker, struct slice text)
{
    uint8_t made[UNICODE_GROWTH * TALK_NAME];
    speaker = composed(t, speaker, made);
    if (t->next_day && !awaits(t, speaker)) talks_end(t);
    t->next_day = false;
    if (t->day[0] && (t->count >= MESSAGES_MOST || t->bytes.size > BYTES_MOST)) talks_end(t);
    if (t->count == t->room) {
        t->room = 2 * t->room + 16;
        t->messages = realloc(t->messages, t->room * sizeof *t->messages);
        check(t->messages);
    }
    text_buffer_add(&t->bytes, speaker);
    text_buffer_add(&t->bytes, text);
    const size_t size = talk_lines(t->bytes.data + t->bytes.size - text.size, text.size);
    t->bytes.size -= text.size - size;
    t->messages[t->count++] = (struct talk_message){speaker.size, size};
}

void talks_day(struct talks *t, struct slice day)
{
    const size_t size = day.size < TALK_DAY ? day.size : TALK_DAY - 1;
    if (strlen(t->day) == size && (size == 0 || memcmp(t->day, day.data, size) == 0)) return;
    t->next_day = true;
    if (size > 0) memcpy(t->day, day.data, size);
    t->day[size] = 0;
}

void talks_group(struct talks *t, struct slice name)
{
    talks_day(t, name);
    if (t->next_day) talks_end(t);
}

// ---- who is who ----

static bool is(struct slice speaker, const char *name)
{
    return speaker.size == strlen(name) && memcmp(speaker.data, name, speaker.size) == 0;
}

const char *talk_role(struct slice speaker)
{
    static const char *const roles[][2] = {{"system", "system"},    {"developer", "system"},
                                           {"user", "user"},        {"human", "user"},
                                           {"prompter", "user"},    {"customer", "user"},
                                           {"assistant", NULL},     {"gpt", NULL},
                                           {"chatgpt", NULL},       {"ai", NULL},
                                           {"bot", NULL},           {"model", NULL},
                                           {"function_call", NULL}, {"tool", "tool"},
                                           {"observation", "tool"}, {DOCUMENT_BAD_ANSWER, DOCUMENT_BAD_ANSWER}};
    while (speaker.size > 0 && strchr(" \t", speaker.data[0]))
        speaker = (struct slice){speaker.data + 1, speaker.size - 1};
    while (speaker.size > 0 && strchr(" \t:.", speaker.data[speaker.size - 1])) speaker.size--;  // "User: "
    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++)
        if (speaker.size == strlen(roles[i][0]) &&
            strncasecmp((const char *)speaker.data, roles[i][0], speaker.size) == 0)
            return roles[i][1] ? roles[i][1] : "assistant";
    return NULL;
}

static void next(const struct talks *t, size_t i, size_t *at, struct slice *speaker, struct slice *text)
{
    *speaker = (struct slice){t->bytes.data + *at, t->messages[i].speaker};
    *text = (struct slice){speaker->data + speaker->size, t->messages[i].text};
    *at += speaker->size + text->size;
}

struct seen {
    bool met;          // the speaker is among them
    bool answered;     // .. and answers another speaker
    bool roles;        // they are roles: all of them, or one that can be nothing else
    bool silent;       // an assistant says nothing, which isn't to be learned
    size_t good, bad;  // answers
};

static struct seen look(const struct talks *t)
{
    struct slice name, text;
    size_t at = 0;
    bool all = true, assistant = false, asked = t->out->plain;
    struct seen s = {0};
    for (size_t i = 0; i < t->count; i++) {
        next(t, i, &at, &name, &text);
        const bool speaker = t->speaker && is(name, t->speaker);
        s.met |= speaker;
        s.answered |= speaker && asked;
        asked |= !speaker;
        assistant |= is(name, "assistant");
        const char *role = talk_role(name);
        all &= role != NULL;
        const bool answers = role && strcmp(role, "assistant") == 0;
        s.silent |= answers && label_trimmed(text).size == 0;
        s.good += answers;
        s.bad += is(name, DOCUMENT_BAD_ANSWER);
    }
    s.roles = !t->people && (all || assistant);
    return s;
}

// Is a message of this speaker the answer that the conversation lacks, or one to the question that ends it?
static bool awaits(const struct talks *t, struct slice speaker)
{
    if (!t->speaker || !is(speaker, t->speaker) || !t->count) return false;
    const struct talk_message last = t->messages[t->count - 1];
    const uint8_t *text = t->bytes.data + t->bytes.size - last.text;
    if (is((struct slice){text - last.speaker, last.speaker}, t->speaker)) return false;
    return !look(t).answered || memchr(text, '?', last.text);
}

static void count_names(struct talks *t)
{
    struct slice speaker, text;
    size_t at = 0;
    for (size_t i = 0; i < t->count; i++) {
        next(t, i, &at, &speaker, &text);
        if (speaker.size >= TALK_NAME) speaker.size = TALK_NAME - 1;
        size_t n = 0;
        while (n < t->name_count && !is(speaker, t->names[n].name)) n++;
        if (n == TALK_NAMES) continue;
        if (n == t->name_count) {
            memcpy(t->names[n].name, speaker.data, speaker.size);
            t->names[n].name[speaker.size] = 0;
            t->name_count++;
        }
        // They stay sorted by their messages.
        for (t->names[n].messages++; n > 0 && t->names[n].messages > t->names[n - 1].messages; n--) {
            const struct talk_name before = t->names[n - 1];
            t->names[n - 1] = t->names[n];
            t->names[n] = before;
        }
    }
}

void talks_names(const struct talks *t, char *out, size_t size)
{
    size_t used = 0;
    out[0] = 0;
    for (size_t k = 0; k < t->name_count && k < TOLD && used < size; k++)
        used += (size_t)snprintf(out + used, size - used, "%s%.40s (%llu)", k ? ", " : "", t->names[k].name,
                                 (unsigned long long)t->names[k].messages);
    if (t->name_count > TOLD && used < size)
        snprintf(out + used, size - used, " and %zu%s others", t->name_count - TOLD,
                 t->name_count == TALK_NAMES ? " or more" : "");
}

// ---- writing ----

static void write_message(struct talks *t, const char *role, struct slice text)
{
    const bool answer = strcmp(role, "assistant") == 0;
    if (t->out->plain && (t->speaker ? !answer : strcmp(role, DOCUMENT_BAD_ANSWER) == 0)) return;
    t->answers += answer;
    written_message(t->out, (struct slice){(const uint8_t *)role, strlen(role)}, text);
}

// Makes the speaker's messages the assistant's. Consecutive messages are joined; messages that answer nothing aren't
// learned.
static void write_part(struct talks *t)
{
    const char *now = NULL;
    struct slice speaker, text;
    size_t at = 0;
    bool asked = false;
    for (size_t i = 0; i < t->count; i++) {
        next(t, i, &at, &speaker, &text);
        const char *known = t->people ? NULL : talk_role(speaker);
        const char *role = is(speaker, t->speaker)                 ? "assistant"
                           : known && strcmp(known, "system") == 0 ? "system"
                                                                   : "user";
        asked |= strcmp(role, "user") == 0;
        if (!asked && !t->out->plain && strcmp(role, "assistant") == 0) continue;
        if (now && strcmp(now, role) != 0) {
            write_message(t, now, text_buffer_from(&t->joined, 0));
            t->joined.size = 0;
        }
        if (now && strcmp(now, role) == 0) text_buffer_add(&t->joined, text_slice("\n"));
        text_buffer_add(&t->joined, text);
        now = role;
    }
    if (now) write_message(t, now, text_buffer_from(&t->joined, 0));
}

static void write_all(struct talks *t)
{
    struct slice speaker, text;
    size_t at = 0;
    for (size_t i = 0; i < t->count; i++) {
        next(t, i, &at, &speaker, &text);
        const char *role = t->people ? NULL : talk_role(speaker);
        if (role)
            write_message(t, role, text);
        else
            written_message(t->out, speaker, text);
    }
}

static void write_lines(struct talks *t)
{
    struct slice speaker, text;
    size_t at = 0;
    for (size_t i = 0; i < t->count; i++) {
        next(t, i, &at, &speaker, &text);
        const struct slice parts[] = {speaker, text_slice(": "), text, text_slice("\n")};
        for (size_t k = 0; k < sizeof parts / sizeof *parts; k++) text_buffer_add(&t->joined, parts[k]);
    }
    written_text(t->out, text_buffer_from(&t->joined, 0));
}

void talks_end(struct talks *t)
{
    if (t->count == 0) return;
    const struct seen seen = look(t);
    if (seen.met || !seen.roles) count_names(t);
    t->met |= seen.met;
    t->bad += seen.bad;
    t->joined.size = 0;
    if (seen.answered) {
        write_part(t);
    } else if (seen.bad > 0 && seen.good == 0) {
        // nothing in it is to be learned
    } else if (t->quoted && !seen.roles) {
        write_lines(t);
    } else if (!seen.met && !(seen.roles && seen.silent) && (seen.roles || (t->out->plain && !t->speaker))) {
        write_all(t);
    } else {
        t->without++;
    }
    t->documents += t->out->open;
    written_end(t->out, true);
    t->count = t->bytes.size = 0;
}

void talks_text(struct talks *t, struct slice text)
{
    t->joined.size = 0;
    text_buffer_add(&t->joined, text);
    written_text(t->out, (struct slice){t->joined.data, talk_lines(t->joined.data, text.size)});
    t->documents += t->out->open;
    written_end(t->out, true);
}
