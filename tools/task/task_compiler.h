// The compiler that goes along with a program of `mycel cc`, so that workers need none (node/task/compiler.h). One
// thread.
#ifndef TOOLS_TASK_TASK_COMPILER_H
#define TOOLS_TASK_TASK_COMPILER_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct call;

struct task_compiler {
    bool is_needed;          // the command's program, or a file of --send, has kernels
    char zig[PATH_MAX];      // "": the workers use their own compilers
    char library[PATH_MAX];  // libmycel.so.1; "": no program loads it
};

// `room`: the number of further files that the task can send. Prints a note if workers will lack something.
void task_compiler_find(const struct call *call, size_t room, struct task_compiler *c);
// Writes its files to the stream of task_stream.h.
bool task_compiler_send(const struct task_compiler *c, int to, uint8_t *buffer);

#endif
