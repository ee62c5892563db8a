#include "hip/arrays/gpus/choice.h"

#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/gpu/driver_lifetime.h"
#include "hip/launcher/gpu_list.h"

// ---- reading it ----

static bool has_word(const char *words, const char *wanted)
{
    for (const char *word = words; word && *word; word += strspn(word, ",")) {
        const size_t size = strcspn(word, ",");
        if (size == strlen(wanted) && memcmp(word, wanted, size) == 0) return true;
        word += size;
    }
    return false;
}

// False: the words name no devices.
static bool read_wish(const char *words, enum array_devices_wish *wish)
{
    *wish = has_word(words, "gpu") ? ARRAY_ON_GPUS : ARRAY_ON_CORES;
    if (has_word(words, "all")) *wish = ARRAY_ON_ALL;
    return *wish || has_word(words, "cpu");
}

enum array_devices_wish array_devices_wished(void)
{
    enum array_devices_wish wish;
    (void)read_wish(getenv("MYCEL_ON"), &wish);
    return wish;
}

uint32_t array_targets_wished(void)
{
    uint32_t targets = 0;
    for (uint32_t row = 0; row < KERNEL_TARGETS; row++)
        targets |= (uint32_t)has_word(getenv("MYCEL_ON"), kernel_targets[row].name) << row;
    return targets & ~kernel_targets_of(KERNEL_CPU);
}

static bool is_first_remark(void)
{
    static atomic_flag has_remarked = ATOMIC_FLAG_INIT;
    return !atomic_flag_test_and_set(&has_remarked);
}

// False: there is no such file.
static bool read_default(char path[PATH_MAX], enum array_devices_wish *wish)
{
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    const bool is_named = config && *config == '/';
    char text[64] = "", *rest;
    if (!is_named && (!home || !*home)) return false;
    snprintf(path, PATH_MAX, "%s%s/" ARRAY_DEFAULT_FILE, is_named ? config : home, is_named ? "" : "/.config");
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return false;
    const bool is_read = read(fd, text, sizeof text - 1) > 0;
    close(fd);
    if ((!is_read || !read_wish(strtok_r(text, " \t\r\n", &rest), wish)) && is_first_remark())
        fprintf(stderr, "mycel: warning: kernels run on the cores, since %s has none of cpu, gpu and all\n", path);
    return true;
}

// ---- following it ----

static void keep_tested_gpu(struct gpu_list *list)
{
    const char *name = getenv(ARRAY_TESTED_GPU);
    if (!name) return;
    uint32_t i = 0;
    while (i < list->count && strcmp(list->of[i].name, name) != 0) i++;
    list->count = i < list->count;
    if (list->count) {
        list->of[0] = list->of[i];
        list->memory[0] = list->memory[i];
    }
}

static void name_targets(struct array_choice *choice, uint32_t targets)
{
    size_t used = (size_t)snprintf(choice->variable, sizeof choice->variable, "MYCEL_ON=%s", targets ? "gpu" : "cpu");
    for (uint32_t row = 0; row < KERNEL_TARGETS && used < sizeof choice->variable; row++)
        if (targets >> row & 1)
            used += (size_t)snprintf(choice->variable + used, sizeof choice->variable - used, ",%s",
                                     kernel_targets[row].name);
}

int array_choice_open(struct array_choice *choice, struct array_engine *engine, struct array_devices **out,
                      char why[ARRAY_WHY_SIZE])
{
    enum array_devices_wish wish;
    struct gpu_list gpus;
    char path[PATH_MAX], cause[ARRAY_WHY_SIZE];
    const bool is_default = !read_wish(getenv("MYCEL_ON"), &wish);
    choice->is_missing = is_default && !read_default(path, &wish);
    name_targets(choice, 0);
    *out = NULL;
    if (wish == ARRAY_ON_CORES) return MYCEL_OK;
    gpu_list_find(&gpus);
    keep_tested_gpu(&gpus);
    if (!gpus.count && (driver_is_out_of_reach(false) || driver_is_out_of_reach(true))) {
        if (is_first_remark()) fprintf(stderr, "mycel: warning: kernels run on the cores: %s\n", gpus.unusable);
        return MYCEL_OK;
    }
    const struct array_devices_order order = {
        .engine = engine, .with_cores = wish == ARRAY_ON_ALL, .gpus = &gpus, .is_default = is_default};
    const int err = array_devices_open(order, out, cause);
    if (!err) name_targets(choice, gpu_list_targets(&gpus));
    if (err != MYCEL_NOT_FOUND) {
        snprintf(why, ARRAY_WHY_SIZE, "%s", err ? cause : "");
        return err;
    }
    snprintf(why, ARRAY_WHY_SIZE, "%.100s asks for GPUs, but this machine has no usable one; %.350s",
             is_default ? path : "MYCEL_ON", cause);
    if (is_default && is_first_remark()) fprintf(stderr, "mycel: note: kernels run on the cores: %s\n", why);
    return is_default ? MYCEL_OK : err;
}
