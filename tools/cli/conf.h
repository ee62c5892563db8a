// mycel.conf: configuration file with flags of `init`, `join` and `up`. A key is a flag's name without its dashes, so
// the command table defines the keys, their meaning and their values.
//
// Priority: the command line; the environment, as MYCEL_KEY; HOME/mycel.conf; the system's file, /etc/mycel/mycel.conf
// or the one in MYCEL_CONF ("": none). An empty value means the default, and so hides the files with lower priority.
// Then HOME/cluster.conf, the settings of a cluster file. The home's own `settings` (name, listen, site) come last;
// here, only conf_show reads them.
//
//   # a comment                             on its own line, or after a value and a space
//   cpus = 4
//   advertise = 203.0.113.7:6173            what may be given again stands on several lines
//   quiet = yes                             a switch: yes or no
//
// One thread.
#ifndef TOOLS_CLI_CONF_H
#define TOOLS_CLI_CONF_H

#include <stdio.h>

#include "node/home/home.h"
#include "tools/cli/args.h"

enum { CONF_KEYS_MAX = 48, CONF_LINES_MAX = 128, CONF_TEXT_MAX = 1 << 16 };

enum conf_from { CONF_ENVIRONMENT, CONF_HOME, CONF_SYSTEM, CONF_CLUSTER, CONF_SETTINGS, CONF_FROM_COUNT };

struct conf_line {
    const struct flag *key;
    const char *value;  // "" if it has none
    enum conf_from from;
    unsigned line;    // from 1; 0: the environment
    bool is_implied;  // by a cluster's other lines. It counts only while this host lends all of its GPUs.
};

struct conf {
    const struct flag *keys[CONF_KEYS_MAX];
    size_t key_count;
    struct conf_line lines[CONF_LINES_MAX];
    size_t line_count;
    char path[CONF_FROM_COUNT][HOME_PATH_SIZE + 32];  // path of each file; "": there is none
    char *text[CONF_FROM_COUNT];                      // text that `lines` points into; freed by conf_close
};

extern const struct flag conf_mount;    // folders that all of a person's jobs mount
extern const struct flag conf_without;  // paths that they may miss

// The keys: flags of up, join and init, the flags of all commands that control the amount of output, and those two.
void conf_open(struct conf *conf, const struct command_table *table);
void conf_close(struct conf *conf);

// Parses one file's text in place, and keeps pointers into it; `path` is for errors. CORE_ERR_USAGE with `error`
// filled: "PATH:LINE: what is wrong; what to do".
CORE_MUST_USE enum core_err conf_parse(struct conf *conf, enum conf_from from, const char *path, char *text,
                                       char error[ARGS_ERROR_SIZE]);
// Reads the environment and the files; a missing file is fine, except the one in MYCEL_CONF.
CORE_MUST_USE enum core_err conf_read(struct conf *conf, const char *home, char error[ARGS_ERROR_SIZE]);
// Reads HOME/settings too. A home without them is fine.
CORE_MUST_USE enum core_err conf_read_settings(struct conf *conf, const char *home, char error[ARGS_ERROR_SIZE]);

// Line `index` for `key`, from the source with the highest priority that has it; NULL past the last.
const struct conf_line *conf_of(const struct conf *conf, const struct flag *key, size_t index);
// Sets the flags that the command accepts and that its command line doesn't have. CORE_ERR_USAGE with args->error
// filled.
CORE_MUST_USE enum core_err conf_apply(const struct conf *conf, const struct command_table *table, struct args *args);
// The environment variable for a key: MYCEL_LOG_FORMAT.
char *conf_variable(char out[64], const struct flag *key);
// A file of keys for `mycel conf --example`, every line a comment.
void conf_example(FILE *file, const struct conf *conf);

#endif
