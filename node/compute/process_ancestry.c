#include "node/compute/process_ancestry.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TEXT_SIZE = 1024, GENERATIONS_MAX = 64 };

// Reads the beginning of a process's file, and returns its size.
static size_t read_file(uint32_t pid, const char *name, char text[TEXT_SIZE])
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%u/%s", pid, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size = 0;
    if (fd >= 0) {
        size = read(fd, text, TEXT_SIZE - 1);
        close(fd);
    }
    if (size < 0) size = 0;
    text[size] = 0;
    return (size_t)size;
}

// `mycel torchrun` turns into the user's Python (tools/job/python.c), which starts the ranks of its own machine.
static bool starts_ranks(uint32_t pid)
{
    static const char script[] = "/mycel/_ranks/_start.py";
    char words[TEXT_SIZE];
    const size_t size = read_file(pid, "cmdline", words);
    return memmem(words, size, script, sizeof script);
}

bool process_descends_from_mycel(uint32_t pid)
{
    for (uint32_t generation = 0; pid && generation < GENERATIONS_MAX; generation++) {
        char stat[TEXT_SIZE];  // "PID (NAME) STATE PARENT ...", where the name may contain anything
        if (pid == (uint32_t)getpid()) return true;
        (void)read_file(pid, "stat", stat);
        const char *name_end = strrchr(stat, ')');
        if (!name_end || strlen(name_end) < strlen(") S 1")) return false;
        if (strstr(stat, " (mycel) ") || (generation && starts_ranks(pid))) return true;
        pid = (uint32_t)strtoul(name_end + strlen(") S "), NULL, 10);
    }
    return false;
}
