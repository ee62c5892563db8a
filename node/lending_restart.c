#include "node/lending_restart.h"

#include <stdio.h>
#include <string.h>

#include "core/check.h"

// ---- comparing access ----

static const char *setting_text(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

static bool setting_is(const json_t *value, const char *text)
{
    return strcmp(setting_text(value), text) == 0;
}

// A writable folder covers the read-only one.
static bool list_covers(const json_t *list, const char *word)
{
    const size_t size = strlen(word);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *entry = setting_text(json_array_get(list, i));
        if (strncmp(entry, word, size) == 0 && (!entry[size] || strcmp(entry + size, ":rw") == 0)) return true;
    }
    return false;
}

static bool adds_entry(const json_t *a, const json_t *b)
{
    for (size_t i = 0; i < json_array_size(a); i++)
        if (!list_covers(b, setting_text(json_array_get(a, i)))) return true;
    return false;
}

static bool adds_borrower(const json_t *a, const json_t *b)
{
    const bool has_all = !json_array_size(b) || list_covers(b, "member");
    return !has_all && (!json_array_size(a) || adds_entry(a, b));
}

static bool adds_work(const json_t *a, const json_t *b)
{
    if (setting_is(a, "none")) return false;
    return setting_is(a, "models") ? setting_is(b, "none") : !strstr(setting_text(b), setting_text(a));
}

// Does `a` give others any access that `b` doesn't? Amounts, such as of memory, are no access.
static bool is_wider(const char *name, const json_t *a, const json_t *b)
{
    if (!a || !b || json_equal(a, b)) return false;
    if (strcmp(name, "lend") == 0) return adds_work(a, b);
    if (strcmp(name, "lend_to") == 0) return adds_borrower(a, b);
    if (strcmp(name, "lend_folders") == 0) return adds_entry(a, b);
    if (strcmp(name, "lend_python") == 0) return !setting_is(a, "none");
    if (strcmp(name, "when") == 0) return setting_is(a, "always");
    if (strcmp(name, "gpus") == 0) return !setting_is(a, "none") && !setting_is(b, "all");
    return json_is_true(a);
}

// ---- the rules ----

// One setting at a start; `flag` and `file` are NULL unless the value came that way.
struct given_setting {
    const char *name;
    const json_t *value, *flag, *file;
};

static json_t *state_part(json_t *state, const char *part)
{
    if (!json_is_object(json_object_get(state, part))) check(json_object_set_new(state, part, json_object()) == 0);
    return json_object_get(state, part);
}

static json_t *state_value(const json_t *state, const char *part, const char *name)
{
    return json_object_get(json_object_get(state, part), name);
}

// Rule 2.
static bool may_widen(const json_t *state, const struct given_setting *s)
{
    const bool was_hidden = state_value(state, "flags", s->name);
    return s->flag || (s->file && !was_hidden && !json_equal(s->file, state_value(state, "files", s->name)));
}

// Rule 1.
static bool ends_change(const json_t *state, const struct given_setting *s)
{
    const json_t *last_flag = state_value(state, "flags", s->name), *last_file = state_value(state, "files", s->name);
    // A service repeats its flags, also after starts by hand without them.
    if (is_wider(s->name, s->value, state_value(state, "said", s->name)))
        return may_widen(state, s) && !json_equal(s->value, state_value(state, "named", s->name));
    const bool is_addressed = s->flag || s->file || last_file;  // the last: its line was removed
    return is_addressed && !json_equal(s->value, last_flag ? last_flag : last_file);
}

void lending_restart(json_t *state, json_t *given, json_t *flags, json_t *files)
{
    json_t *said = state_part(state, "said"), *kept = state_part(state, "kept"), *value;
    const char *name;
    json_object_foreach(given, name, value)
    {
        const struct given_setting s = {name, value, json_object_get(flags, name), json_object_get(files, name)};
        const bool was_kept = json_object_del(kept, name) == 0;
        if (was_kept || ends_change(state, &s)) json_object_del(said, name);
        json_t *last = state_value(state, "lent", name);
        if (is_wider(name, value, last) && !json_object_get(said, name) && !may_widen(state, &s))
            check(json_object_set(said, name, last) == 0 && json_object_set(kept, name, last) == 0);
    }
    // The choice of GPUs is access only while others' programs may use them.
    const json_t *lends_gpus = json_object_get(json_object_get(said, "lend_gpu") ? said : given, "lend_gpu");
    if (!json_is_true(lends_gpus) && json_object_del(kept, "gpus") == 0) json_object_del(said, "gpus");
    json_t *named = state_part(state, "named");
    check(json_object_update(named, flags) == 0 && json_object_update(named, files) == 0);
    check(json_object_set(state, "flags", flags) == 0 && json_object_set(state, "files", files) == 0);
}

void lending_restart_upgrade(json_t *state, json_t *given, bool is_same)
{
    json_t *said = state_part(state, "said"), *value;
    const char *name;
    check(json_object_update(state_part(state, "named"), given) == 0);
    if (is_same) check(json_object_set(state, "flags", given) == 0);
    json_object_foreach(given, name, value)
    {
        // A flag that is missing now may have restricted the grant.
        const json_t *change = json_object_get(said, name);
        const bool only_grants = is_wider(name, change, value) && !is_wider(name, value, change);
        if (!is_same && only_grants) json_object_del(said, name);
    }
}

// ---- as a command ----

static void write_lend_word(FILE *to, const char *flag, const char *word)
{
    const char *quote = strpbrk(word, " \t'\"\\<>|&;()$`*?[]{}#!") ? "'" : "";
    fprintf(to, " %s %s", flag, quote);
    for (; *word; word++) fprintf(to, *word == '\'' ? "'\\''" : "%c", *word);
    fputs(quote, to);
}

static void write_lend_list(FILE *to, const char *flag, const json_t *list, const char *if_empty)
{
    if (!json_array_size(list)) write_lend_word(to, flag, if_empty);
    for (size_t i = 0; i < json_array_size(list); i++) write_lend_word(to, flag, setting_text(json_array_get(list, i)));
}

static void write_lend_argument(FILE *to, const char *name, const json_t *value)
{
    if (strcmp(name, "lend") == 0)
        fprintf(to, " %s", setting_text(value));
    else if (strcmp(name, "lend_to") == 0)
        write_lend_list(to, "--lend-to", value, "member");
    else if (strcmp(name, "lend_folders") == 0)
        write_lend_list(to, "--lend-folder", value, "none");
    else if (strcmp(name, "lend_gpu") == 0)
        fprintf(to, " --lend-gpu %s", json_is_true(value) ? "yes" : "no");
    else if (strcmp(name, "lend_display") == 0)
        write_lend_word(to, "--lend-display", json_is_true(value) ? "yes" : "no");
    else if (strcmp(name, "lend_amd_nodes") == 0)
        write_lend_word(to, "--lend-amd-nodes", json_is_true(value) ? "yes" : "no");
    else if (strcmp(name, "lend_python") == 0)
        write_lend_word(to, "--lend-python", setting_text(value));
    else if (strcmp(name, "lend_network") == 0)
        fputs(json_is_true(value) ? " --lend-network" : " --no-network", to);
    else
        fprintf(to, " --%s %s", name, setting_text(value));
}

char *lending_restart_arguments(json_t *values, const json_t *wide, const json_t *narrow)
{
    char *text;
    size_t size;
    const char *name;
    json_t *value;
    FILE *to = open_memstream(&text, &size);
    check(to);
    json_object_foreach(values, name, value)
    {
        if (is_wider(name, json_object_get(wide, name), json_object_get(narrow, name)))
            write_lend_argument(to, name, value);
    }
    check(fclose(to) == 0);
    return text;
}
