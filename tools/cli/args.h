// Arguments: one parser for every verb, driven by the command table (tools/cli/commands.h). It checks all arguments
// before the command starts, so that a running command can't fail with a usage error.
#ifndef TOOLS_CLI_ARGS_H
#define TOOLS_CLI_ARGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/defaults.h"
#include "core/error.h"

enum flag_kind {
    FLAG_SWITCH,    // no value
    FLAG_TEXT,      // any non-empty text
    FLAG_FILE,      // the same, with any bytes that a file name can have
    FLAG_COUNT,     // an integer from 1, up to 32 bits
    FLAG_NUMBER,    // an integer from 0, up to 63 bits, as in JSON
    FLAG_SEED,      // the same, up to 64 bits
    FLAG_REAL,      // a number from 0, optionally with a fraction
    FLAG_DURATION,  // 90s, 5m, 24h, 7d; a bare number means seconds
    FLAG_ADDRESS,   // HOST:PORT to listen on
    FLAG_DIALLED,   // HOST:PORT that other peers dial
    FLAG_RATE,      // 100mbit, 1gbit, 64kbit: bits a second
    FLAG_DELAY,     // 20ms, 500us, 1s
    FLAG_PERCENT,   // 1%, 0.5%; the sign may be left out
    FLAG_SIZE,      // 4GB, 512MB, 2GiB: bytes
    FLAG_SHARE,     // a whole number of percent, 1 to 100; the sign may be left out
    FLAG_CHOICE,    // one of the choices in `value`, separated by '|'
    FLAG_YES_NO,    // yes or no; yes may be left out
};

struct flag {
    const char *name;  // without the dashes
    char letter;       // 0: none
    enum flag_kind kind;
    const char *value;  // name of the value in the help, or the choices
    const char *about;
    bool repeat;  // may be given more than once
};

// A default of core/defaults.h as a string literal; USUAL has the brackets that end a flag's `about`.
#define DEFAULT_OF(name) ARGS_EXPANDED(DEFAULT_##name)
#define USUAL(name)      "(" ARGS_EXPANDED(DEFAULT_##name) ")"
#define ARGS_EXPANDED(x) ARGS_LITERAL(x)
#define ARGS_LITERAL(x)  #x

struct call;

// One row of the command table. `sub` is NULL for a verb's own row; it may be two words, "hosts up", under a row
// "hosts". A row that only groups others has no `run`.
struct command {
    const char *verb;
    const char *sub;
    const char *words;  // its arguments, as shown in the help: "TOKEN|-"
    unsigned min_words;
    unsigned max_words;
    bool takes_rest;  // everything after `--` belongs to another program
    const struct flag *flags;
    size_t flag_count;
    const char *about;              // one line
    const char *more;               // paragraphs of help, or NULL
    int (*run)(struct call *call);  // exit status
};

// A command that `takes_rest` after optional words also runs without a rest.
static inline bool args_needs_rest(const struct command *c)
{
    return c->takes_rest && c->words[0] != '[';
}

// As a command's `words`: another program reads all that follows its verb, which is then `rest`.
#define ARGS_SCRIPT_WORDS "[FLAGS] SCRIPT [ARG ...]"

// As a command's `more`: mycel's own programs call it, so no list of commands and no completion shows it.
extern const char args_internal[];

enum { ARGS_SET_MAX = 64, ARGS_WORDS_MAX = 256, ARGS_ERROR_SIZE = 512 };

struct args {
    const struct command *command;
    struct {
        const struct flag *flag;
        const char *value;  // "" for a switch
    } set[ARGS_SET_MAX];
    size_t set_count;
    const char *words[ARGS_WORDS_MAX];
    size_t word_count;
    char **rest;  // after `--`
    size_t rest_count;
    bool help;                    // --help was given
    bool version;                 // --version was given
    bool from_conf;               // a value came from a file or the environment (tools/cli/conf.h)
    char error[ARGS_ERROR_SIZE];  // what failed, why, and what to do next; set after CORE_ERR_USAGE
};

// A heading in the overview of commands. Every verb is in one group.
struct command_group {
    const char *title;
    const char *verbs;  // separated by spaces
};

// The table of commands, and the flags that all verbs accept.
struct command_table {
    const struct command *commands;
    size_t count;
    const struct command_group *groups;
    size_t group_count;
    const struct flag *common;
    size_t common_count;
};

// Parses argv[1..]; pointers into argv. CORE_ERR_USAGE with `error` filled.
CORE_MUST_USE enum core_err args_parse(struct args *args, const struct command_table *table, int argc, char **argv);

// The flag of a command, or of every command, with that name; NULL for none.
const struct flag *args_flag(const struct command_table *table, const struct command *command, const char *name);
// Sets a flag that is missing on the command line. `value` ("" for a switch) must be checked already and outlive
// `args`. CORE_ERR_TOO_LARGE when there are too many.
CORE_MUST_USE enum core_err args_add(struct args *args, const struct flag *flag, const char *value);
// CORE_ERR_USAGE, with the sentence in `error`.
__attribute__((format(printf, 2, 3))) enum core_err args_refuse(char error[ARGS_ERROR_SIZE], const char *format, ...);
// The same for a command that doesn't exist, with the one that was probably meant (tools/cli/suggestions.h).
enum core_err args_refuse_command(char error[ARGS_ERROR_SIZE], const struct command_table *table, const char *verb,
                                  const char *sub, bool has_argument);
// Checks whether `flag` accepts `value`; `shown` is its name in errors ("--cpus"). CORE_ERR_USAGE with `error` filled.
CORE_MUST_USE enum core_err args_check_value(char error[ARGS_ERROR_SIZE], const char *shown, const struct flag *flag,
                                             const char *value);

bool args_has(const struct args *args, const char *flag);
// The last value given, or `otherwise`.
const char *args_text(const struct args *args, const char *flag, const char *otherwise);
// Values of a repeated flag: the `index`th, NULL past the end.
const char *args_nth(const struct args *args, const char *flag, size_t index);
uint64_t args_number(const struct args *args, const char *flag, uint64_t otherwise);
uint64_t args_size(const struct args *args, const char *flag, uint64_t otherwise);   // bytes
uint64_t args_rate(const struct args *args, const char *flag, uint64_t otherwise);   // bits a second
uint64_t args_share(const struct args *args, const char *flag, uint64_t otherwise);  // percent
double args_real(const struct args *args, const char *flag, double otherwise);
uint64_t args_seconds(const struct args *args, const char *flag, uint64_t otherwise);

// Convert texts to values; the whole text must be valid.
bool args_read_number(const char *text, uint64_t *out);
bool args_read_real(const char *text, double *out);
bool args_read_duration(const char *text, uint64_t *seconds);
bool args_read_rate(const char *text, uint64_t *bits_per_second);
bool args_read_delay(const char *text, uint64_t *us);  // up to a minute
bool args_read_percent(const char *text, uint64_t *millionth);
// "HOST:PORT" or "[V6]:PORT"; `port` 0 is allowed: the system picks one.
bool args_read_address(const char *text, unsigned *port);

// The candidate nearest to `word` in edits, or NULL when none is near.
const char *args_nearest(const char *word, const char *const *candidates, size_t count);

#endif
