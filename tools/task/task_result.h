// Result of a task's part, from the mesh's store: the program's output, and the files that it wrote. One thread.
#ifndef TOOLS_TASK_TASK_RESULT_H
#define TOOLS_TASK_TASK_RESULT_H

#include <jansson.h>

#include "runs/task/tail.h"
#include "node/task/inputs.h"
#include "tools/cli/client.h"
#include "tools/task/task_printer.h"

enum { TASK_PATH = 4096, TASK_LEFT = 512, TASK_WORDS = 2048 };

// An object of the store on its way into a nameless file. Both return the exit status, and print only errors. Close it
// if the first gave 0.
struct task_object {
    struct client client;
    int fd;
};
int task_object_ask(struct call *call, const char *object, struct task_object *o);
int task_object_wait(struct task_object *o);
void task_object_close(struct task_object *o);
// All three at once. `*fd` is the caller's with 0.
int task_object_fetch(struct call *call, const char *object, int *fd);

bool task_is_over(const json_t *task);            // it is done or cancelled
bool task_has_results(const json_t *task);        // otherwise its files and their names are deleted
const char *task_state_text(const json_t *task);  // for people: also failed and waiting
const char *task_scratch_folder(void);            // for results whose files nobody wants

// A result, unpacked into a folder with out, err and files/, which task_result_drop removes. Without an object
// or carried bytes it is empty, and has no folder.
struct task_result {
    char folder[TASK_PATH];
    // ---- of a result that stays packed ----
    size_t size;  // 0: it doesn't
    uint8_t bytes[TASK_CARRIED_MAX];
    int fd;  // has the same bytes
};
bool task_result_has_bytes(const json_t *result);
int task_result_open(struct call *call, const json_t *result, const char *beside, struct task_result *r);
// Opens a carried result without unpacking it, which would cost more than a short part. Only its texts and files can
// then be read and placed. False: it isn't carried, or has more than output and plain files; use task_result_open.
bool task_result_open_packed(const json_t *result, struct task_result *r);
int task_result_unpack(const struct call *call, int fd, const char *beside, struct task_result *r);  // an open one
void task_result_drop(struct task_result *r);

// Callbacks for the results of numbered parts.
struct task_watch {
    // Writes a part's name to `out`, of TEXT_SIZE bytes.
    void (*name)(void *context, uint64_t number, char *out);
    // Checks a result before its files are moved: NULL, or the reason why it is invalid. May change the files.
    const char *(*look)(void *context, const struct task_result *r, uint64_t number, const char *peer);
    void *context;
    uint32_t short_from;  // parts from this one on are short; 0: none known
};
// Runs `mycel task run` with the arguments of `call`. Without `watch`, also prints the programs' output.
int task_run(struct call *call, const struct task_watch *watch);

// Prints the result of mycel's own code (a part's `found`, or a task's `total`) as a line with that name; nothing if
// there is none.
void task_found_print(const json_t *found, const char *name);
// Prints the program's output, or its standard error for `err`: the last `lines` lines; 0: all.
void task_result_print(const struct task_result *r, bool err, unsigned lines, FILE *to);
// Opens its stdout and stderr.
void task_result_texts(const struct task_result *r, struct task_text texts[2]);
void task_texts_close(const struct task_text texts[2]);
// Appends the names of its first files. Returns 0 if it has neither files nor folders.
size_t task_result_files(const struct task_result *r, json_t *names, size_t most);
// The last lines of its standard error.
void task_result_last_words(const struct task_result *r, char out[TASK_WORDS]);
// Files of the program that aren't part of the result, and the reason, as reported by its peer; "" for none.
void task_result_left(const struct task_result *r, char out[TASK_LEFT]);
// Moves the files to `to` without replacing others. False if a different file exists there (`taken`, TASK_PATH bytes),
// or if one can't be written.
bool task_result_place(const struct task_result *r, const char *to, char *taken, enum core_err *err);

#endif
