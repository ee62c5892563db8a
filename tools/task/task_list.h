// A list of texts for a task's parts, in rows and columns: from the command line, the lines of a file, or a table.
// One thread.
#ifndef TOOLS_TASK_TASK_LIST_H
#define TOOLS_TASK_TASK_LIST_H

#include "node/task/part_table.h"
#include "tools/cli/call.h"
#include "tools/text/text_buffer.h"

// Starts zeroed, and has one column unless it is a table.
struct task_list {
    uint32_t columns;
    char *names[PART_COLUMNS_MAX];  // NULL: the column has none
    char **cells;                   // row by row
    size_t cell_count, room;
};

void task_list_add(struct task_list *list, struct slice cell);
size_t task_list_rows(const struct task_list *list);
void task_list_free(struct task_list *list);

// "1-240", "001-240". False for anything else. `digits` may be NULL.
bool task_range(const char *text, uint64_t *from, uint64_t *to, uint32_t *digits);
// Has the text the form of numbers with a step or with commas, as in Slurm's --array: "1-100:20", "1,3,5-7"?
bool task_list_is_numbers(const char *text);

// These return the exit status, after printing an error. `path` "-" is standard input.
int task_list_of_numbers(const struct call *call, const char *text, struct task_list *list);
int task_list_of_commas(const struct call *call, const char *text, struct task_list *list);  // "\," is a comma
// Empty lines are left out. With --null a zero byte ends each.
int task_list_of_lines(const struct call *call, const char *path, struct task_list *list);
// CSV or TSV. Its header is the first row with a name that the call's command uses; if it uses none, there is none.
int task_list_of_table(const struct call *call, const char *path, struct task_list *list);
// Reads a whole file, and converts UTF-16.
int task_list_read(const struct call *call, const char *path, struct text_buffer *text);

// Prints a usage error, and returns its exit status.
__attribute__((format(printf, 2, 3))) int task_refuse(const struct call *call, const char *format, ...);

#endif
