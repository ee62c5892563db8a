// Readings of GPUs, from files of our own: amdgpu's, and those of the fake NVML (tests/fake/nvml.c).
#include "node/compute/gpu_readings.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/compute/gpu_sampler.h"
#include "test_folder.h"
#include "fake/fake.h"
#include "unit_test.h"

#define PCI "0000:0a:00.0"
#define GPU "sys/bus/pci/devices/" PCI "/"
#define KFD "sys/class/kfd/kfd/"

static char root[32];
static struct gpu_sampler sampler;
static const struct gpu_reading *const reading = &sampler.gpus[0].reading;
static uint64_t now_ms;

// Makes the folders on its way.
static const char *path_of(const char *name)
{
    static char path[256];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *slash = path + strlen(root) + 1; (slash = strchr(slash, '/')); slash++) {
        *slash = 0;
        (void)mkdir(path, 0755);
        *slash = '/';
    }
    return path;
}

__attribute__((format(printf, 2, 3))) static void put(const char *name, const char *format, ...)
{
    va_list args;
    FILE *file = fopen(path_of(name), "we");
    assert_non_null(file);
    va_start(args, format);
    vfprintf(file, format, args);
    va_end(args);
    fclose(file);
}

static int setup(void **state)
{
    snprintf(root, sizeof root, "/tmp/mycel-gpus-XXXXXX");
    assert_non_null(mkdtemp(root));
    put(GPU "mem_info_vram_total", "1000\n");
    put(GPU "mem_info_vram_used", "700\n");
    put(KFD "topology/nodes/2/properties", "gfx_target_version 90402\nlocation_id 2560\n");
    put(KFD "topology/nodes/2/gpu_id", "4711\n");
    return setenv("MYCEL_SYSTEM", root, 1);
}

static int teardown(void **state)
{
    gpu_sampler_close(&sampler);
    return test_folder_remove(root);
}

static void run_for(int seconds)
{
    for (; seconds; seconds--, now_ms += 1000) gpu_sampler_sample(&sampler, false, now_ms);
}

static void start(bool amd, uint64_t memory_bytes)
{
    gpu_sampler_close(&sampler);
    sampler = (struct gpu_sampler){.amd = amd};
    now_ms = GPU_SAMPLER_REST_MS;
    gpu_sampler_add(&sampler, &(struct hip_facts){.pci = PCI, .memory_bytes = memory_bytes}, now_ms);
    run_for(1);
}

static void assert_memory(uint64_t used, uint64_t of_others)
{
    assert_int_equal(reading->used_bytes, used);
    assert_int_equal(reading->other_bytes, of_others);
}

static struct fake_control *use_nvml(void)
{
    struct fake_control *control = fake_use();
    if (control) setenv("MYCEL_NVML_LIBRARY", getenv("MYCEL_FAKE_DRIVER"), 1);
    return control;
}

static void amdgpus_files_are_read(void **state)
{
    char own[64];
    snprintf(own, sizeof own, KFD "proc/%d/vram_4711", (int)getpid());
    put(own, "200\n");
    put(KFD "proc/1/vram_4711", "400\n");
    put(GPU "hwmon/hwmon7/temp2_input", "61000\n");
    put(GPU "hwmon/hwmon7/power1_average", "%s", "");
    put(GPU "hwmon/hwmon7/power1_input", "135000000\n");
    start(true, 1000);
    assert_memory(700, 500);
    assert_int_equal(reading->temperature_celsius, 61);
    assert_int_equal(reading->power_milliwatts, 135000);
    assert_int_equal(reading->utilisation_percent, GPU_UNKNOWN);

    put(GPU "power/control", "auto\n");
    put(GPU "power/runtime_status", "suspended\n");
    run_for(60);
    assert_memory(700, 500);
    assert_int_equal(reading->temperature_celsius, GPU_UNKNOWN);

    assert_int_equal(symlink("pid:[4026532999]", path_of("proc/self/ns/pid")), 0);  // a container
    start(true, 1000);
    assert_memory(700, GPU_UNKNOWN);
    start(true, 500);  // a partition
    assert_memory(GPU_UNKNOWN, GPU_UNKNOWN);
}

static void nvmls_variants_are_read(void **state)
{
    const int own = (int)getpid();
    if (!use_nvml()) return;
    put(GPU "nvml", "total 1100\nreserved 100\nused 700\ncomputing 1 400\ncomputing %d 200\ndrawing %d 200", own, own);
    start(false, 1000);
    assert_int_equal(reading->total_bytes, 1000);
    assert_memory(700, 500);
    put(GPU "nvml", "total 1000\nused 600\ncomputing %d -1", own);  // an old driver, under Windows
    run_for(1);
    assert_memory(600, GPU_UNKNOWN);
    put(GPU "nvml", "temperature 35");  // unified memory
    run_for(1);
    assert_memory(GPU_UNKNOWN, GPU_UNKNOWN);
    assert_int_equal(reading->temperature_celsius, 35);
}

static void a_laptops_gpu_falls_asleep_and_stays_so(void **state)
{
    struct fake_control *control = use_nvml();
    if (!control) return;
    put(GPU "nvml", "total 1000\nused 700\ncomputing 1 700");
    put(GPU "power/control", "auto\n");
    put(GPU "power/runtime_status", "suspended\n");
    start(false, 1000);
    run_for(60);
    assert_true(reading->is_asleep && !control->nvml_sessions);

    put(GPU "power/runtime_status", "active\n");
    run_for(60);
    assert_memory(700, 700);
    put(GPU "nvml", "total 1000\nused 4\nutilisation 0\ndrawing 1 4");
    run_for(1);
    assert_memory(4, 4);
    run_for(10);
    control->nvml_queries = 0;
    run_for(15);
    assert_true(!control->nvml_queries && !control->nvml_sessions);

    put(GPU "nvml", "total 1000\nused 900\ncomputing 1 900");
    run_for(30);
    assert_memory(900, 900);
}

// A pipe without a writer blocks the thread, as a stuck firmware does.
static void a_hanging_thread_blocks_nobody(void **state)
{
    const struct hip_found gpu = {.name = "amd:0", .usable = true, .facts = {.pci = PCI}};
    char why[HIP_WHY_SIZE];
    struct gpu_readings *all = gpu_readings_open(&gpu, 1);
    while (gpu_readings_find(all, "amd:0", why).used_bytes != 700) usleep(1000);
    assert_int_equal(mkfifo(path_of(GPU "gpu_busy_percent"), 0600), 0);
    gpu_readings_watch(all);
    while (!gpu_readings_hang_ms(all, true)) usleep(10000);
    assert_int_equal(gpu_readings_find(all, "amd:0", why).used_bytes, GPU_UNKNOWN);
    gpu_readings_close(all);
    assert_int_equal(close(open(path_of(GPU "gpu_busy_percent"), O_WRONLY | O_CLOEXEC)), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(amdgpus_files_are_read, setup, teardown),
        cmocka_unit_test_setup_teardown(nvmls_variants_are_read, setup, teardown),
        cmocka_unit_test_setup_teardown(a_laptops_gpu_falls_asleep_and_stays_so, setup, teardown),
        cmocka_unit_test_setup_teardown(a_hanging_thread_blocks_nobody, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
