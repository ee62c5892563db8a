// Placeholders: the words of a task's program, with a part's values in them. They mean what they do in GNU parallel.
// The command tries them on every part before it makes a task. Pure; any thread.
//
//   {}         the part's name, if it has one column      {#}        its number, from 1
//   {2} {id}   a column, by its place or name; places count only where there are several
//   {.} without the extension   {/} without folders   {//} the folders   {/.} both; also behind a column: {id/.}
//
// After `$` only {} is one, since the shell has ${#} and ${1}. A word stays one word. A file's name that begins with a
// dash gets "./" at the start of a word. In a shell's script (`sh -c SCRIPT`) a value never becomes code: the script
// begins by assigning it to a variable, and the placeholder becomes that variable, quoted as its place requires. Only a
// script that is nothing but {} runs a text of the user's as a command.
//
// An integer is pasted where no variable can stand, as in {1..{}} (enum shell_place). A stored task keeps its rules:
// those of 1.1 paste every value, and those of 1.2 do so from the first here-document on.
#ifndef NODE_TASK_PLACEHOLDERS_H
#define NODE_TASK_PLACEHOLDERS_H

#include "runs/task/tail.h"
#include "node/task/part_table.h"

enum { COMMAND_WORDS_MAX = 255, COMMAND_BYTES = 100 * 1024 };

struct part_command {
    const char *words[COMMAND_WORDS_MAX + 1];  // ends with NULL
    uint32_t replaced;                         // placeholders
    bool in_range, in_name;                    // an integer stands where no variable can
    bool has_empty;                            // a value is empty
    bool numbered;                             // it has {#}
    const char *wrong;                         // the reason why there are no words; NULL: there are
    char text[COMMAND_BYTES];
};

// `program`: words that each end with a zero byte. False: `command->wrong` has the reason.
bool placeholders_replace(struct slice program, enum task_placeholders which, const struct part_row *row,
                          struct part_command *command);
// Finds the next braces in `word` that could be a placeholder, from `*at` on. `inside` gets the text between them, and
// `column` the same without a final ".", "/", "//" or "/.". False: there are none.
bool placeholders_next_braces(const char *word, size_t *at, struct slice *inside, struct slice *column);

#endif
