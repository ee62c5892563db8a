#include "tools/job/batch_header.h"

#include <ctype.h>

#include "tools/text/text_buffer.h"

#define DIRECTIVE       "#SBATCH"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

enum { NAME_SIZE = 64 };
enum value_rule { NO_VALUE, NEEDS_VALUE, MAY_HAVE_VALUE };  // An optional value must follow in the same word.

// The options of Slurm 22.05, and the common ones of later releases. Each entry is NAME or NAME/LETTER.
static const struct option_group {
    enum batch_treatment treatment;
    enum value_rule rule;
    const char *entries;
} groups[] = {
    {BATCH_FOLLOWED, NEEDS_VALUE,
     "array/a chdir/D cpus-per-gpu cpus-per-task/c error/e export gpus/G gpus-per-node gpus-per-task gres job-name/J "
     "mem mem-per-cpu mem-per-gpu mincpus nodes/N ntasks/n ntasks-per-gpu ntasks-per-node open-mode output/o time/t"},
    {BATCH_IGNORED, NEEDS_VALUE,
     "account/A acctg-freq batch cluster-constraint clusters/M comment constraint/C core-spec/S cores-per-socket "
     "cpu-freq deadline delay-boot distribution/m exclude/x extra extra-node-info/B gpu-bind gpu-freq gres-flags hint "
     "kill-on-invalid-dep licenses/L mail-type mail-user mcs-label mem-bind network nodefile/F nodelist/w "
     "ntasks-per-core ntasks-per-socket partition/p power prefer priority profile qos/q reservation segment "
     "sockets-per-node switches thread-spec threads-per-core time-min tmp tres-bind wait-all-nodes wckey"},
    {BATCH_IGNORED, MAY_HAVE_VALUE, "exclusive get-user-env nice no-kill/k propagate"},
    {BATCH_IGNORED, NO_VALUE,
     "contiguous ignore-pbs no-requeue overcommit/O oversubscribe/s parsable quiet/Q reboot requeue spread-job "
     "use-min-nodes verbose/v wait/W"},
    {BATCH_UNSUPPORTED, NEEDS_VALUE,
     "bb bbf begin/b container dependency/d export-file gid gpus-per-socket input/i signal tres-per-task uid wrap"},
    {BATCH_UNSUPPORTED, NO_VALUE, "help/h hold/H test-only usage version/V"},
};

// Names that sbatch takes, or once took, without its manual's listing them.
static const char *const aliases[][2] = {
    {"tasks-per-node", "ntasks-per-node"}, {"tasks", "ntasks"}, {"workdir", "chdir"}, {"cluster", "clusters"}};

struct batch_option {
    char name[NAME_SIZE];
    const struct option_group *group;  // NULL: sbatch doesn't know it
};

// ---- names ----

// Looks for the option with that letter, or else for the one whose name is `name` or alone begins with it.
static struct batch_option find_option(const char *name, char letter)
{
    struct batch_option given = {0}, longer = {0};
    unsigned longer_count = 0;
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
        if (strcmp(name, aliases[i][0]) == 0) name = aliases[i][1];
    for (const struct option_group *g = groups; g < groups + sizeof groups / sizeof *groups; g++) {
        for (const char *entry = g->entries; *entry; entry += strcspn(entry, " "), entry += *entry == ' ') {
            struct batch_option o = {.group = g};
            const size_t size = strcspn(entry, "/ ");
            memcpy(o.name, entry, size);
            if (letter && entry[size] == '/' && entry[size + 1] == letter) return o;
            if (letter || strncmp(o.name, name, strlen(name)) != 0) continue;
            if (strlen(name) == size) return o;
            longer = o;
            longer_count++;
        }
    }
    snprintf(given.name, sizeof given.name, "%s", name);
    return longer_count == 1 ? longer : given;
}

enum batch_treatment batch_header_treatment(const char *name)
{
    const struct batch_option o = find_option(name, 0);
    return o.group ? o.group->treatment : BATCH_UNSUPPORTED;
}

// Returns the option of the text NAME or NAME=VALUE. `value` is NULL without the sign.
static struct batch_option split_long_option(const char *text, const char **value)
{
    char name[NAME_SIZE];
    const size_t size = strcspn(text, "=");
    snprintf(name, sizeof name, "%.*s", (int)(size < NAME_SIZE ? size : NAME_SIZE), text);
    *value = text[size] ? text + size + 1 : NULL;
    return find_option(name, 0);
}

static void set_option(json_t *options, const char *name, const char *value)
{
    static const char *const of_memory[] = {"mem", "mem-per-cpu", "mem-per-gpu"};  // They exclude each other.
    const bool is_of_memory = strcmp(name, "mem") == 0 || strncmp(name, "mem-per-", strlen("mem-per-")) == 0;
    for (size_t i = 0; is_of_memory && i < sizeof of_memory / sizeof *of_memory; i++)
        json_object_del(options, of_memory[i]);
    json_object_set_new_nocheck(options, name, json_string_nocheck(value));
}

void batch_header_override(json_t *options, const char *text)
{
    const char *value;
    const struct batch_option o = split_long_option(text + strspn(text, "-"), &value);
    if (value && !value[0])
        json_object_del(options, o.name);
    else
        set_option(options, o.name, value ? value : "");
}

// ---- a directive ----

// Appends the line's words to the array. False: a quotation has no end.
static bool split_words(struct slice line, json_t *words)
{
    struct text_buffer word = {0};
    uint8_t quote = 0;
    bool has_word = false;
    for (size_t i = 0; i <= line.size; i++) {
        const bool is_end = i == line.size || (!quote && line.data[i] == '#');
        if (is_end || (!quote && isspace(line.data[i]))) {
            if (has_word) json_array_append_new(words, json_string_nocheck(text_buffer_string(&word)));
            if (is_end) break;
            word.size = 0;
            has_word = false;
            continue;
        }
        const uint8_t c = line.data[i];
        has_word = true;
        if (quote ? c == quote : c == '"' || c == '\'') {
            quote = quote ? 0 : c;
            continue;
        }
        if (c == '\\' && ++i == line.size) i--;
        text_buffer_add(&word, (struct slice){line.data + i, 1});
    }
    text_buffer_free(&word);
    return !quote;
}

// `next` is the index of the word behind the option's, which may be its value.
static enum core_err take_option(json_t *options, struct batch_option o, const char *value, const json_t *words,
                                 size_t *next, char error[ARGS_ERROR_SIZE])
{
    const char *following = json_string_value(json_array_get(words, *next));
    const bool takes_word = o.group ? o.group->rule == NEEDS_VALUE : following && following[0] != '-';
    if (!value && takes_word) {
        if (!following) return args_refuse(error, "--%s lacks its value", o.name);
        value = following;
        ++*next;
    }
    set_option(options, o.name, value ? value : "");
    return CORE_ERR_OK;
}

static enum core_err take_letters(json_t *options, const char *letters, const json_t *words, size_t *next,
                                  char error[ARGS_ERROR_SIZE])
{
    for (; *letters; letters++) {
        const struct batch_option o = find_option("", *letters);
        if (!o.group) return args_refuse(error, "sbatch has no option -%c", *letters);
        if (o.group->rule != NO_VALUE)
            return take_option(options, o, letters[1] ? letters + 1 : NULL, words, next, error);
        set_option(options, o.name, "");
    }
    return CORE_ERR_OK;
}

static enum core_err read_directive(struct slice line, json_t *options, char error[ARGS_ERROR_SIZE])
{
    json_t *words = json_array();
    enum core_err err = split_words(line, words) ? CORE_ERR_OK : args_refuse(error, "a quotation has no end");
    for (size_t next = 0; !err && next < json_array_size(words);) {
        const char *word = json_string_value(json_array_get(words, next++)), *value;
        if (word[0] != '-' || !word[strspn(word, "-")]) {
            err = args_refuse(error, "'%.60s' is no option", word);
        } else if (word[1] == '-') {
            const struct batch_option o = split_long_option(word + 2, &value);
            err = take_option(options, o, value, words, &next, error);
        } else {
            err = take_letters(options, word + 1, words, &next, error);
        }
    }
    json_decref(words);
    return err;
}

// ---- the header ----

static bool begins_with_command(struct slice text)
{
    size_t at = 0;
    while (at < text.size && text.data[at] != '\n' && isspace(text.data[at])) at++;
    return at < text.size && text.data[at] != '#' && text.data[at] != '\n';
}

enum core_err batch_header_read(struct slice script, json_t *options, char error[ARGS_ERROR_SIZE])
{
    char cause[ARGS_ERROR_SIZE];
    if (text_begins(script, BYTE_ORDER_MARK)) script = text_from(script, strlen(BYTE_ORDER_MARK));
    for (size_t number = 1; script.size && !begins_with_command(script); number++) {
        struct slice line = text_next_line(&script);
        while (text_ends(line, "\r")) line.size--;
        if (!text_begins(line, DIRECTIVE)) continue;
        if (read_directive(text_from(line, strlen(DIRECTIVE)), options, cause))
            return args_refuse(error, "line %zu: %s", number, cause);
    }
    return CORE_ERR_OK;
}
