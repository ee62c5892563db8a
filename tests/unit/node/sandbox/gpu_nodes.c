// Which files of its GPUs a machine lends.
#include "unit_test.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/sandbox/folder.h"
#include "node/sandbox/gpu_nodes.h"

static void put(const char *top, const char *name)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", top, name);
    const int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    close(fd);
}

static void gpus_go_without_what_sets_them_up(void **state)
{
    static const char *const there[] = {"kfd",        "nvidia0",         "nvidia1",   "nvidiactl",
                                        "nvidia-uvm", "nvidia-modeset",  "dri/card0", "dri/renderD128",
                                        "null",       "nvidia-uvm-tools"};
    static const char *const lent[] = {"dri/renderD128", "kfd", "nvidia0", "nvidia1", "nvidiactl", "nvidia-uvm"};
    char top[] = "/tmp/mycel-gpus-XXXXXX", path[256], names[GPU_NODES_MAX][GPU_NODE_SIZE];
    gid_t groups[GPU_GROUPS_MAX];
    assert_non_null(mkdtemp(top));
    assert_int_equal(gpu_nodes_find(top, names), 0);
    snprintf(path, sizeof path, "%s/dri", top);
    assert_int_equal(mkdir(path, 0700), 0);
    for (size_t i = 0; i < sizeof there / sizeof *there; i++) put(top, there[i]);
    assert_int_equal(gpu_nodes_find(top, names), 6);
    for (size_t i = 0; i < 6; i++) assert_string_equal(names[i], lent[i]);
    const size_t count = gpu_nodes_groups(top, groups);
    assert_int_equal(count, getegid() ? 1 : 0);  // root's group is nobody's
    if (count) assert_int_equal(groups[0], getegid());
    folder_remove(top);
}

static void make(const char *top, const char *path)
{
    char all[512];
    snprintf(all, sizeof all, "%s/%s", top, path);
    for (char *at = strchr(all + 5, '/'); at; at = strchr(at + 1, '/')) {
        *at = 0;
        (void)mkdir(all, 0700);
        *at = '/';
    }
    assert_true(mkdir(all, 0700) == 0);
}

static void a_card_has_files_of_its_own(void **state)
{
    static const char *const all[] = {"dri/renderD128", "dri/renderD129", "kfd", "nvidia0", "nvidia1", "nvidiactl"};
    char top[] = "/tmp/mycel-card-XXXXXX", path[256], link[256], names[GPU_NODES_MAX][GPU_NODE_SIZE];
    assert_non_null(mkdtemp(top));
    make(top, "sys/devices/0000:3b:00.0");
    make(top, "sys/class/drm/renderD129");
    make(top, "proc/driver/nvidia/gpus/0000:3b:00.0");
    snprintf(path, sizeof path, "%s/sys/devices/0000:3b:00.0", top);
    snprintf(link, sizeof link, "%s/sys/class/drm/renderD129/device", top);
    assert_int_equal(symlink(path, link), 0);
    snprintf(path, sizeof path, "%s/proc/driver/nvidia/gpus/0000:3b:00.0/information", top);
    FILE *f = fopen(path, "we");
    assert_non_null(f);
    fprintf(f, "Model: \t\t a card\nDevice Minor: \t 1\n");
    fclose(f);
    for (size_t i = 0; i < 6; i++) snprintf(names[i], GPU_NODE_SIZE, "%s", all[i]);
    assert_int_equal(gpu_nodes_of_card(top, "0000:5E:00.0", names, 6), 6);  // unknown: it gets all
    assert_int_equal(gpu_nodes_of_card(top, "0000:3B:00.0", names, 6), 4);
    static const char *const own[] = {"dri/renderD129", "kfd", "nvidia1", "nvidiactl"};
    for (size_t i = 0; i < 4; i++) assert_string_equal(names[i], own[i]);
    make(top, "proc/driver/nvidia/gpus/0000:5e:00.0");
    snprintf(path, sizeof path, "%s/proc/driver/nvidia/gpus/0000:5e:00.0/information", top);
    assert_non_null(f = fopen(path, "we"));
    fprintf(f, "Device Minor: \t 0\n");
    fclose(f);
    for (size_t i = 0; i < 6; i++) snprintf(names[i], GPU_NODE_SIZE, "%s", all[i]);
    assert_int_equal(gpu_nodes_of_card(top, "0000:3b:00.0,0000:5e:00.0", names, 6), 5);  // and nvidia0
    for (size_t i = 0; i < 6; i++) snprintf(names[i], GPU_NODE_SIZE, "%s", all[i]);
    assert_int_equal(gpu_nodes_without_card(top, "0000:3b:00.0,?", names, 6), 0);  // unknown: none is left
    assert_int_equal(gpu_nodes_without_card(top, "0000:3b:00.0", names, 6), 4);
    static const char *const others[] = {"dri/renderD128", "kfd", "nvidia0", "nvidiactl"};
    for (size_t i = 0; i < 4; i++) assert_string_equal(names[i], others[i]);
    folder_remove(top);
}

// Numbers as in NVIDIA's MIG User Guide: 1 is config, 2 monitor, 12 and 13 are the first card's instance 1.
static void wsl_and_instances_of_mig_have_their_files(void **state)
{
    static const char *const lent[] = {"nvidia0", "dxg", "nvidia-caps/nvidia-cap12", "nvidia-caps/nvidia-cap13",
                                       "nvidia-caps/nvidia-cap147"};
    static const char *const kept[] = {"nvidia-caps/nvidia-cap0", "nvidia-caps/nvidia-cap1", "nvidia-caps/nvidia-cap2",
                                       "nvidia-caps/nvidia-cap4323"};
    char top[] = "/tmp/mycel-mig-XXXXXX", path[256], names[GPU_NODES_MAX][GPU_NODE_SIZE];
    assert_non_null(mkdtemp(top));
    make(top, "nvidia-caps");
    make(top, "proc/driver/nvidia/gpus/0000:3b:00.0");
    for (size_t i = 0; i < 5; i++) put(top, lent[i]);
    for (size_t i = 0; i < 4; i++) put(top, kept[i]);
    assert_int_equal(gpu_nodes_find(top, names), 5);
    for (size_t i = 0; i < 5; i++) assert_string_equal(names[i], lent[i]);
    snprintf(path, sizeof path, "%s/proc/driver/nvidia/gpus/0000:3b:00.0/information", top);
    FILE *f = fopen(path, "we");
    assert_non_null(f);
    fprintf(f, "Device Minor: \t 0\n");
    fclose(f);
    assert_int_equal(gpu_nodes_of_card(top, "0000:3b:00.0", names, 5), 4);  // without the second card's instance
    assert_string_equal(names[3], lent[3]);
    folder_remove(top);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(gpus_go_without_what_sets_them_up),
                                       cmocka_unit_test(a_card_has_files_of_its_own),
                                       cmocka_unit_test(wsl_and_instances_of_mig_have_their_files)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
