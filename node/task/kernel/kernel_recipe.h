// Recipe of a recorded kernel: its files and the options that compile them. It is an object of the record, as each of
// the files is. Pure; any thread.
//
//   recipe   u8 1 | u16 block_x, block_y, block_z | u8 has rows | u32 bytes of `extern __shared__` | text file |
//            text kernel, or "" | text the arguments' names | text working folder | u8 count, a text for each -D |
//            u8 count, a text for each -I | u16 count, for each file: text path, hash object. The source is the first
//   text     its bytes, and a zero byte
//
// Paths and folders are relative to the deepest folder that holds them all, which is ".". `file` is the source's name
// as the user gave it: only messages and __FILE__ have it.
#ifndef NODE_TASK_KERNEL_KERNEL_RECIPE_H
#define NODE_TASK_KERNEL_KERNEL_RECIPE_H

#include "core/hash.h"
#include "hip/user/compiler/compile.h"

enum {
    KERNEL_RECIPE_FILES_MAX = 4096,
    KERNEL_RECIPE_PATH_MAX = 1024,       // bytes
    KERNEL_RECIPE_MAX = 8 << 20,         // bytes of a recipe, ..
    KERNEL_RECIPE_BYTES_MAX = 256 << 20  // .. and of all its files
};

struct kernel_recipe {
    struct kernel_request request;  // with neither source nor targets
    const char *working;
    uint32_t file_count;
    struct kernel_recipe_file {
        const char *path;
        struct core_hash object;
    } files[KERNEL_RECIPE_FILES_MAX];
};

void kernel_recipe_write(struct writer *w, const struct kernel_recipe *recipe);
// For untrusted bytes, into which its texts then point. No path of a recipe that it accepts leads out of its folder.
bool kernel_recipe_read(struct kernel_recipe *recipe, struct slice bytes);

#endif
