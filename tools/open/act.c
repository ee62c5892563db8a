#include "tools/open/act.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { FIELDS_MAX = 12, MANY_MAX = 16, VERB_WORDS = 4 };

enum field_kind {
    FIELD_NONE,
    FIELD_FLAG,   // --NAME=VALUE
    FIELD_OWN,    // the same with the path of a local file
    FIELD_FILES,  // the same for each: a dropped file, or a name that the verb knows
    FIELD_OWNS,   // the same for each dropped file
    FIELD_TEXTS,  // the same for each text
    FIELD_WORD,   // the words after the flags
    FIELD_AFTER,  // a second such word
    FIELD_FILE,   // the same, a dropped file
    FIELD_GIVEN,  // the same, which nothing else needs
    FIELD_INPUT,  // on standard input
};

struct row {
    const char *name;
    const char *verb[VERB_WORDS];
    struct {
        const char *name;
        enum field_kind kind;
    } fields[FIELDS_MAX];
};

static const struct row rows[] = {
    {"init", {"init"}, {{"mesh", FIELD_WORD}, {"name", FIELD_FLAG}}},
    {"join", {"join", "--detach", "-"}, {{"token", FIELD_INPUT}, {"name", FIELD_FLAG}}},
    {"up", {"up", "--detach"}, {{0}}},
    {"down", {"down"}, {{0}}},
    {"invite", {"invite"}, {{"ttl", FIELD_FLAG}, {"uses", FIELD_FLAG}, {"role", FIELD_FLAG}}},
    {"uninvite", {"invite", "revoke"}, {{"id", FIELD_WORD}}},
    {"read",
     {"data", "show"},
     {{"speaker", FIELD_FLAG},
      {"question", FIELD_FLAG},
      {"answer", FIELD_FLAG},
      {"output", FIELD_OWN},
      {"file", FIELD_FILE}}},
    // Only passages are wanted, hence one token. Other users can see a command's words, so the question isn't one.
    {"find",
     {"chat", "--prompt=-", "--max-tokens=1"},
     {{"with", FIELD_OWNS}, {"question", FIELD_INPUT}, {"model", FIELD_WORD}}},
    {"keep", {"data", "add", "--private", "--quoted"}, {{"name", FIELD_FLAG}, {"file", FIELD_FILE}}},
    {"unkeep", {"data", "rm"}, {{"name", FIELD_WORD}}},
    {"train",
     {"train", "--detach"},
     {{"data", FIELD_FILES},
      {"model", FIELD_FLAG},
      {"name", FIELD_FLAG},
      {"for", FIELD_FLAG},
      {"speaker", FIELD_FLAG},
      {"from", FIELD_FLAG},
      {"ask", FIELD_TEXTS}}},
    {"pause", {"runs", "pause"}, {{"run", FIELD_WORD}}},
    {"resume", {"runs", "resume"}, {{"run", FIELD_WORD}}},
    {"cancel", {"runs", "cancel"}, {{"run", FIELD_WORD}}},
    {"remove", {"runs", "rm"}, {{"run", FIELD_WORD}}},
    {"part-log", {"task", "logs", "--ends"}, {{"task", FIELD_WORD}, {"part", FIELD_AFTER}}},
    {"end-task", {"task", "cancel"}, {{"task", FIELD_WORD}}},
    {"delete-task", {"task", "cancel", "--delete"}, {{"task", FIELD_WORD}}},
    {"fetch", {"model", "add"}, {{"name", FIELD_FLAG}, {"model", FIELD_WORD}}},
    {"bring", {"model", "add"}, {{"name", FIELD_FLAG}, {"file", FIELD_GIVEN}}},
    {"drop", {"model", "rm"}, {{"model", FIELD_WORD}}},
    {"house", {"serve", "--detach"}, {{"model", FIELD_WORD}, {"listen", FIELD_FLAG}, {"api-key-file", FIELD_OWN}}},
    {"house-end", {"serve", "stop"}, {{"model", FIELD_WORD}}},
    {"lend",
     {"lend"},
     {{"what", FIELD_WORD},
      {"lend-to", FIELD_TEXTS},
      {"lend-share", FIELD_FLAG},
      {"lend-gpu", FIELD_FLAG},
      {"when", FIELD_FLAG},
      {"cpus", FIELD_FLAG},
      {"memory", FIELD_FLAG},
      {"share", FIELD_FLAG},
      {"rest", FIELD_FLAG}}},
    {"doctor", {"doctor"}, {{0}}},
    {"job-usage", {"job", "usage"}, {{0}}},
    {"lend-reset", {"lend", "reset"}, {{0}}},
    {"lend-pause", {"lend", "pause"}, {{0}}},
    {"lend-resume", {"lend", "resume"}, {{0}}},
};

static void put(struct act *a, char *word)
{
    check(word && a->count < ACT_WORDS_MAX);
    a->words[a->count++] = word;
}

static void put_word(struct act *a, const char *word)
{
    put(a, strdup(word));
}

static void put_flag(struct act *a, const char *name, const char *value)
{
    char *word = NULL;
    check(asprintf(&word, "--%s=%s", name, value) >= 0);
    put(a, word);
}

struct reading {
    struct act *act;
    act_find_file *find;
    void *context;
    char *why;
    char *word;  // behind the flags
    const char *after;
};

static enum core_err refuse(struct reading *r, const char *field, const char *what)
{
    snprintf(r->why, ACT_WHY_SIZE, "'%.40s' %s", field, what);
    return CORE_ERR_USAGE;
}

// A flag's value that may be a dropped file: its path, or as it stands.
static char *file_or_name(struct reading *r, const char *text)
{
    char *path = r->find(r->context, text);
    return path ? path : strdup(text);
}

static enum core_err take_text(struct reading *r, const char *field, enum field_kind kind, const char *text)
{
    if (!text || !text[0]) return refuse(r, field, "must be a non-empty string");
    if (kind == FIELD_FLAG || kind == FIELD_TEXTS) put_flag(r->act, field, text);
    if (kind == FIELD_INPUT) r->act->input = text;
    if (kind == FIELD_AFTER) r->after = text;
    if (kind == FIELD_WORD) r->word = strdup(text);
    if (kind == FIELD_FILE || kind == FIELD_GIVEN) {
        r->word = r->find(r->context, text);
        if (!r->word) return refuse(r, field, "names a file that doesn't exist");
        r->act->takes = kind == FIELD_GIVEN;
    }
    if (kind == FIELD_FILES || kind == FIELD_OWN || kind == FIELD_OWNS) {
        char *value = kind == FIELD_FILES ? file_or_name(r, text) : r->find(r->context, text);
        if (!value) return refuse(r, field, "names a file that doesn't exist");
        put_flag(r->act, field, value);
        free(value);
    }
    return CORE_ERR_OK;
}

static enum core_err take_field(struct reading *r, const char *field, enum field_kind kind, const json_t *value)
{
    size_t i;
    const json_t *item;
    if (kind != FIELD_FILES && kind != FIELD_OWNS && kind != FIELD_TEXTS)
        return take_text(r, field, kind, json_string_value(value));
    if (!json_is_array(value) || json_array_size(value) > MANY_MAX)
        return refuse(r, field, "must be a list, not too long");
    json_array_foreach(value, i, item)
    {
        enum core_err err = take_text(r, field, kind, json_string_value(item));
        if (err) return err;
    }
    return CORE_ERR_OK;
}

static enum core_err take_fields(struct reading *r, const struct row *row, const json_t *request)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)(uintptr_t)request, key, value)
    {
        size_t i = 0;
        if (strcmp(key, "act") == 0) continue;
        while (i < FIELDS_MAX && row->fields[i].name && strcmp(row->fields[i].name, key) != 0) i++;
        if (i == FIELDS_MAX || !row->fields[i].name) return refuse(r, key, "is unknown");
        enum core_err err = take_field(r, key, row->fields[i].kind, value);
        if (err) return err;
    }
    return CORE_ERR_OK;
}

enum core_err act_read(struct act *a, const char *home, const json_t *request, act_find_file *find, void *context,
                       char why[ACT_WHY_SIZE])
{
    *a = (struct act){.input = ""};
    struct reading r = {.act = a, .find = find, .context = context, .why = why};
    const char *name = json_string_value(json_object_get(request, "act"));
    const struct row *row = NULL;
    for (size_t i = 0; name && i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].name, name) == 0) row = &rows[i];
    if (!row) return refuse(&r, name ? name : "act", "isn't a supported action");
    a->name = row->name;
    put_word(a, "--home");
    put_word(a, home);
    put_word(a, "--json");
    for (size_t i = 0; i < VERB_WORDS && row->verb[i]; i++) put_word(a, row->verb[i]);
    enum core_err err = take_fields(&r, row, request);
    const char *file = r.word ? strrchr(r.word, '/') : NULL;
    a->about = strdup(file && r.word[0] == '/' ? file + 1 : r.word ? r.word : "");
    if (!err && r.word) {
        put_word(a, "--");
        put(a, r.word);
        r.word = NULL;
        if (r.after) put_word(a, r.after);
    }
    free(r.word);
    if (err) act_free(a);
    return err;
}

void act_free(struct act *a)
{
    for (size_t i = 0; i < a->count; i++) free(a->words[i]);
    free(a->about);
    *a = (struct act){0};
}
