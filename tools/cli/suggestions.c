#include "tools/cli/suggestions.h"

#include <stdio.h>
#include <string.h>

enum { CANDIDATES_MAX = 128, NAME_SIZE = 96, SLIP_LENGTH_LEAST = 3 };

// ---- words ----

// One letter is missing, added or wrong, or two neighbours are swapped. Another first letter makes another word, also
// behind a hyphen: 'top' isn't 'stop', and 'lend-cpu' isn't 'lend-gpu'.
static bool is_slip(const char *word, const char *meant)
{
    size_t at = 0;
    while (word[at] && word[at] == meant[at]) at++;
    const char *typed = word + at, *right = meant + at;
    const bool is_swap = typed[0] && right[0] && typed[0] == right[1] && typed[1] == right[0];
    if (is_swap && strcmp(typed + 2, right + 2) == 0) return true;
    const bool begins_word = at == 0 || word[at - 1] == '-' || word[at - 1] == ' ';
    if (begins_word || strlen(word) < SLIP_LENGTH_LEAST) return false;
    if (typed[0] && strcmp(typed + 1, right) == 0) return true;
    if (right[0] && strcmp(typed, right + 1) == 0) return true;
    return typed[0] && right[0] && strcmp(typed + 1, right + 1) == 0;
}

static bool is_abbreviation(const char *word, const char *meant)
{
    return strlen(word) >= 2 && strncmp(word, meant, strlen(word)) == 0;
}

// 'gpu' means 'lend-gpu', which lends one, and not 'gpus', which chooses among them.
static const char *lent_form(const char *word, const char *const *candidates, size_t count)
{
    static const char lend[] = "lend-";
    for (size_t i = 0; i < count; i++)
        if (strncmp(candidates[i], lend, strlen(lend)) == 0 && strcmp(candidates[i] + strlen(lend), word) == 0)
            return candidates[i];
    return NULL;
}

const char *suggest_word(const char *word, const char *const *candidates, size_t count)
{
    const char *found = lent_form(word, candidates, count);
    if (found) return found;
    for (size_t i = 0; i < count; i++) {
        if (!is_slip(word, candidates[i]) && !is_abbreviation(word, candidates[i])) continue;
        if (found) return NULL;
        found = candidates[i];
    }
    return found;
}

// ---- flags ----

static bool is_any_flag(const struct command_table *table, const char *name)
{
    for (size_t i = 0; i < table->count; i++)
        if (args_flag(table, &table->commands[i], name)) return true;
    return false;
}

const struct flag *suggest_flag(const struct command_table *table, const struct command *command, const char *name)
{
    const char *names[CANDIDATES_MAX];
    size_t count = 0;
    for (size_t i = 0; i < command->flag_count && count < CANDIDATES_MAX; i++) names[count++] = command->flags[i].name;
    for (size_t i = 0; i < table->common_count && count < CANDIDATES_MAX; i++) names[count++] = table->common[i].name;
    const char *meant = lent_form(name, names, count);
    if (strcmp(name, "d") == 0) meant = "detach";       // as in Docker
    if (args_flag(table, command, name)) meant = name;  // it had one dash
    if (!meant && !is_any_flag(table, name)) meant = suggest_word(name, names, count);
    return meant ? args_flag(table, command, meant) : NULL;
}

// ---- commands ----

// Other programs' names for our commands.
static const char *synonym_of(const char *typed)
{
    static const char *const synonyms[][2] = {
        {"start", "up"},
        {"stop", "down"},
        {"quit", "down"},
        {"ls", "peers"},
        {"list", "peers"},
        {"nodes", "peers"},
        {"info", "status"},
        {"config", "conf"},
        {"run", "task run"},
        {"cluster create", "cluster new"},
        {"runs stop", "runs pause"},
        {"task stop", "task cancel"},
    };
    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++)
        if (strcmp(synonyms[i][0], typed) == 0) return synonyms[i][1];
    return NULL;
}

static const char *full_name(char out[NAME_SIZE], const char *verb, const char *sub)
{
    snprintf(out, NAME_SIZE, "%s%s%s", verb, sub ? " " : "", sub ? sub : "");
    return out;
}

static const struct command *command_named(const struct command_table *table, const char *name)
{
    char full[NAME_SIZE];
    for (const struct command *c = table->commands; c < table->commands + table->count; c++)
        if (strcmp(full_name(full, c->verb, c->sub), name) == 0) return c;
    return NULL;
}

static bool is_any_command(const struct command_table *table, const char *word)
{
    for (const struct command *c = table->commands; c < table->commands + table->count; c++)
        if (strcmp(c->sub ? c->sub : c->verb, word) == 0) return true;
    return false;
}

static bool takes_argument(const struct command_table *table, const struct command *command)
{
    for (const struct command *c = table->commands; c < table->commands + table->count; c++)
        if (c->sub && strcmp(c->verb, command->verb) == 0) return true;
    return command->max_words || command->takes_rest;
}

static const struct command *misspelt_command(const struct command_table *table, const char *verb, const char *sub)
{
    const char *names[CANDIDATES_MAX];
    char full[NAME_SIZE];
    size_t count = 0;
    if (is_any_command(table, sub ? sub : verb)) return NULL;
    for (const struct command *c = table->commands; c < table->commands + table->count && count < CANDIDATES_MAX; c++) {
        const bool is_sibling = sub ? c->sub && strcmp(c->verb, verb) == 0 : !c->sub;
        if (is_sibling && c->more != args_internal) names[count++] = sub ? c->sub : c->verb;
    }
    const char *meant = suggest_word(sub ? sub : verb, names, count);
    if (!meant) return NULL;
    return command_named(table, sub ? full_name(full, verb, meant) : meant);
}

// 'stop 3fa1' means some work, and not the peer.
const struct command *suggest_command(const struct command_table *table, const char *verb, const char *sub,
                                      bool has_argument)
{
    char typed[NAME_SIZE];
    const char *synonym = synonym_of(full_name(typed, verb, sub));
    const struct command *meant = synonym ? command_named(table, synonym) : misspelt_command(table, verb, sub);
    return meant && (!has_argument || takes_argument(table, meant)) ? meant : NULL;
}
