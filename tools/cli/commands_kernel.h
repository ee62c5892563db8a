// Flags and rows of the commands about users' kernels, for the table in commands.c.
#ifndef TOOLS_CLI_COMMANDS_KERNEL_H
#define TOOLS_CLI_COMMANDS_KERNEL_H

#include "tools/cli/args.h"

static const struct flag kernel_run_flags[] = {
    {"over", 0, FLAG_TEXT, "N", "number of threads, such as 1e9 or 1920x1080", false},
    {"grid", 0, FLAG_TEXT, "N", "number of blocks instead, such as 120x68", false},
    {"block", 0, FLAG_TEXT, "X[xY[xZ]]", "threads of a block (" DEFAULT_OF(KERNEL_BLOCK) ", 16x16 or 8x8x4)", false},
    {"shared", 0, FLAG_TEXT, "BYTES", "size of extern __shared__ in a block", false},
    {"name", 0, FLAG_TEXT, "KERNEL", "one of several kernels, or an instance: 'k<float>'", false},
    {"define", 'D', FLAG_TEXT, "NAME[=VALUE]", "define a macro", true},
    {"include", 'I', FLAG_FILE, "DIR", "look for headers in this folder, too", true},
    {"native", 0, FLAG_SWITCH, NULL, "use each GPU's own arithmetic, without fixed bits", false},
    {"output", 'o', FLAG_FILE, "DIR", "folder for arrays, as NAME.npy (the current one)", false},
    {"replace", 0, FLAG_SWITCH, NULL, "let -o and --record overwrite files (no)", false},
    {"here", 0, FLAG_SWITCH, NULL, "run on this machine, without a peer", false},
    {"on", 0, FLAG_CHOICE, "cpu|gpu|all|both", "devices that take part (all; cpu with --here)", false},
    {"replicas", 0, FLAG_COUNT, "N", "2: two peers run each part, and must agree " USUAL(REPLICAS), false},
    {"audits", 0, FLAG_NUMBER, "PERCENT", "parts that another peer repeats, and compares (0)", false},
    {"timeout", 0, FLAG_DURATION, "TIME", "time limit for a part (" DEFAULT_OF(PART_HOURS) "h; none with --here)",
     false},
    {"record", 0, FLAG_FILE, "DIR", "keep a record that anyone can verify and replay", false},
    {"attached", 0, FLAG_SWITCH, NULL, "cancel the task when standard input ends", false},
};

static const struct flag kernel_check_flags[] = {
    {"over", 0, FLAG_TEXT, "N", "number of threads that the kernel sees (" DEFAULT_OF(KERNEL_CHECK_BLOCKS) " blocks)",
     false},
    {"grid", 0, FLAG_TEXT, "N", "number of blocks instead, such as 120x68", false},
    {"block", 0, FLAG_TEXT, "X[xY[xZ]]", "threads of a block (" DEFAULT_OF(KERNEL_BLOCK) ", 16x16 or 8x8x4)", false},
    {"shared", 0, FLAG_TEXT, "BYTES", "size of extern __shared__ in a block", false},
    {"name", 0, FLAG_TEXT, "KERNEL", "one of several kernels, or an instance: 'k<float>'", false},
    {"define", 'D', FLAG_TEXT, "NAME[=VALUE]", "define a macro", true},
    {"include", 'I', FLAG_FILE, "DIR", "look for headers in this folder, too", true},
    {"timeout", 0, FLAG_DURATION, "TIME", "time limit for a block (" DEFAULT_OF(KERNEL_CHECK_MINUTES) "m)", false},
};

// clang-format off
#define KERNEL_COMMANDS \
    {"cc", NULL, "[FLAG ...] FILE ...", 1, ARGS_WORDS_MAX, false, NULL, 0, "build a whole HIP or CUDA program", \
     "mycel cc -O2 plate.cu -o plate\n" \
     "It takes the flags of nvcc and hipcc, several files, and -c. --fuse fuses the kernels' products and sums, " \
     "the same ones on every device. --native takes a GPU's own arithmetic, without fixed bits. " \
     "The program runs on this machine, or with " \
     "MYCEL_ON=mesh on the members that lend to tasks. 'mycel cc --toolkit' prints a folder with nvcc, hipcc, " \
     "headers and libraries, for CMake and Makefiles: put its bin/ on your PATH. Not offered: graphs, assembly, " \
     "virtual functions in kernels, the driver's API, graphics, and libraries such as cuDNN, cuSPARSE and cuFFT.", \
     command_cc}, \
    {"kernel", NULL, "", 0, 0, false, NULL, 0, "run your own HIP kernel on the mesh's GPUs and CPUs", \
     "A kernel without races has one result, to the bit, on all devices. Only this machine needs a compiler.", NULL}, \
    {"kernel", "run", "FILE [ARG=VALUE ...]", 1, ARGS_WORDS_MAX, false, FLAGS(kernel_run_flags), \
     "compile a kernel, run it and print its results", \
     "mycel kernel run primes.hip --over 1e9 count=sum:1\n" \
     "A VALUE is a number, or 1,2,3 for a struct or __constant__; @FILE, an input (.npy or raw bytes); " \
     "rows:@FILE, one with a row for each thread, of which a member gets only its rows; " \
     "inout:@FILE, an array that is read and written; array:N, one of N zeros; out:K, one of K elements for each " \
     "thread; sum:N, min:N or max:N, integers; fsum:N, exact sums of floats; or hits:N, the N smallest values found.", \
     command_kernel_run}, \
    {"kernel", "check", "FILE [ARG=VALUE ...]", 1, ARGS_WORDS_MAX, false, FLAGS(kernel_check_flags), \
     "compile for all devices, and look for races", \
     "Traces accesses to arrays, and runs the first 8 blocks on this machine's devices, also with threads in " \
     "reverse order. Exit status 6: a race, or the results differ.", \
     command_kernel_check}, \
    {"kernel", "prepare", "FILE [ARG=VALUE ...]", 1, ARGS_WORDS_MAX, false, FLAGS(kernel_run_flags), \
     "compile and bind a launch for libmycel", args_internal, command_kernel_prepare}, \
    {"kernel", "compile", "FILE", 1, 1, false, FLAGS(kernel_run_flags), \
     "compile a kernel for libmycel's queues", args_internal, command_kernel_compile}, \
    {"kernel", "describe", "FILE [ARG=VALUE ...]", 1, ARGS_WORDS_MAX, false, FLAGS(kernel_run_flags), \
     "print a kernel's parameters for Python", args_internal, command_kernel_describe}, \
    {"kernel", "holder", "DEVICE PCI CALLS ANSWERS MEMORY", 5, 5, false, NULL, 0, \
     "hold a queue's arrays for a peer", args_internal, command_kernel_holder}, \
    {"kernel", "note", "", 0, 0, false, NULL, 0, "tell a program's terminal of an unused GPU", args_internal, \
     command_kernel_note}, \
    {"kernel", "launcher", "DEVICE PCI CALLS ANSWERS", 4, 4, false, NULL, 0, "run a kernel's parts for a peer", \
     args_internal, command_kernel_launcher}
// clang-format on

#endif
