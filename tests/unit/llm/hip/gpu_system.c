// What the kernel's files say of cards, with the fake driver beside files of our own.
#include "naive.h"

#include "hip/gpu/gpu_system.h"
#include "test_folder.h"

#include <sys/stat.h>
#include <unistd.h>

static const char *const card = "0000:0a:00.0";  // the fake's first
static struct fake_control *control;
static struct fake_control fresh;
static char root[] = "/tmp/mycel-system-XXXXXX";

static int setup(void **state)
{
    control = fake_use();
    if (control) fresh = *control;
    assert_non_null(mkdtemp(root));
    assert_int_equal(chmod(root, 0755), 0);
    return setenv("MYCEL_SYSTEM", root, 1);
}

static int finish(void **state)
{
    return test_folder_remove(root);
}

static int begin(void **state)
{
    const size_t live = control ? control->live : 0;
    if (control) *control = fresh;
    if (control) control->live = live;
    return 0;
}

// A file below the root, with the folders on its way.
static void put_file(const char *name, mode_t mode, const char *text)
{
    char path[512];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *slash = path + strlen(root) + 1; (slash = strchr(slash, '/')); slash++) {
        *slash = 0;
        (void)mkdir(path, 0755);
        *slash = '/';
    }
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    fputs(text, f);
    fclose(f);
    assert_int_equal(chmod(path, mode), 0);
}

static bool shares(const char *name)
{
    struct hip_device *d;
    struct hip_facts facts;
    assert_int_equal(hip_device_open(name, NULL, &d), CORE_ERR_OK);
    hip_device_facts(d, &facts);
    hip_device_close(d);
    return facts.shares_memory;
}

static void a_card_within_a_processor_shares_its_memory(void **state)
{
    if (!control) skip();
    assert_false(shares("nvidia"));
    control->shares = true;
    assert_true(shares("nvidia"));
    assert_false(shares("amd"));  // nobody says how much is its own
    put_file("sys/bus/pci/devices/0000:0a:00.0/mem_info_vram_total", 0644, "536870912\n");
    assert_true(shares("amd"));  // it shows 2 GiB
    put_file("sys/bus/pci/devices/0000:0a:00.0/mem_info_vram_total", 0644, "2147483648\n");
    assert_false(shares("amd"));
}

static void who_may_not_open_the_driver_is_told_so(void **state)
{
    if (!control) skip();
    struct hip_device *d;
    struct hip_found found[4];
    char why[HIP_WHY_SIZE];
    const uid_t user = geteuid();
    control->devices = 0;  // as the driver says to such a user
    assert_int_equal(hip_device_open_told("amd", NULL, &d, why, sizeof why), CORE_ERR_NOT_FOUND);
    put_file("dev/kfd", 0, "");
    if (user == 0) assert_int_equal(seteuid(65534), 0);
    const enum core_err err = hip_device_open_told("amd", NULL, &d, why, sizeof why);
    const uint32_t count = hip_devices_find(found, 4);
    if (user == 0) assert_int_equal(seteuid(0), 0);
    assert_int_equal(err, CORE_ERR_REFUSED);
    assert_non_null(strstr(why, "/dev/kfd"));
    assert_int_equal(count, 1);
    assert_true(!found[0].usable && found[0].forbidden);
    assert_string_equal(found[0].name, "amd");
    assert_string_equal(found[0].why, why);
}

static void a_card_that_is_too_old_is_named(void **state)
{
    if (!control) skip();
    struct hip_device *d;
    char why[HIP_WHY_SIZE], name[16];
    put_file("sys/class/kfd/kfd/topology/nodes/0/properties", 0644, "cpu_cores_count 8\ngfx_target_version 0\n");
    put_file("sys/class/kfd/kfd/topology/nodes/1/properties", 0644,
             "simd_count 120\ngfx_target_version 90006\nlocation_id 2560\ndomain 0\n");
    assert_int_equal(gpu_system_processor(card, name), 90006);
    assert_string_equal(name, "gfx906");
    assert_int_equal(gpu_system_processor("0000:0b:00.0", name), 0);
    control->fail = "module_open";
    assert_int_equal(hip_device_open_told("amd", NULL, &d, why, sizeof why), CORE_ERR_UNSUPPORTED);
    assert_non_null(strstr(why, "(gfx906) is older than the cards"));
    put_file("sys/class/kfd/kfd/topology/nodes/1/properties", 0644, "gfx_target_version 110501\nlocation_id 2560\n");
    assert_int_equal(gpu_system_processor(card, name), 110501);
    assert_string_equal(name, "gfx1151");
    assert_int_equal(hip_device_open_told("amd", NULL, &d, why, sizeof why), CORE_ERR_UNSUPPORTED);
    assert_non_null(strstr(why, "try a newer driver"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_card_within_a_processor_shares_its_memory, begin),
        cmocka_unit_test_setup(who_may_not_open_the_driver_is_told_so, begin),
        cmocka_unit_test_setup(a_card_that_is_too_old_is_named, begin),
    };
    return cmocka_run_group_tests(tests, setup, finish);
}
