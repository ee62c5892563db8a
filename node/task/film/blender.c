#include "node/task/film/blender.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/sandbox/folder.h"
#include "node/sandbox/pack.h"
#include "node/sandbox/sandbox.h"

static const char list_devices[] =
    "import bpy\n"
    "cycles = bpy.context.preferences.addons['cycles'].preferences\n"
    "for kind in ('CUDA', 'OPTIX', 'HIP'):\n"
    "    try:\n"
    "        cycles.compute_device_type = kind\n"
    "    except TypeError:\n"
    "        continue  # this Blender was built without\n"
    "    (cycles.refresh_devices if hasattr(cycles, 'refresh_devices') else cycles.get_devices)()\n"
    "    if any(device.type == kind for device in cycles.devices):\n"
    "        print('\\ncomputes on', kind, flush=True)\n";

const char *const blender_with_scripts[] = {"env", "PYTHONPYCACHEPREFIX=/tmp/scripts", NULL};

enum { PATH_ROOM = 4200, ASKED_WORDS = 8 };

static void pack_scripts(const char *folder, const char *scripts)
{
    char path[PATH_ROOM], trouble[256];
    struct pack pack;
    snprintf(path, sizeof path, "%s/tmp/scripts", folder);
    enum core_err err = pack_list(&pack, path, trouble);
    const int fd = err ? -1 : open(scripts, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd >= 0 && pack_write(&pack, path, fd, trouble)) (void)unlink(scripts);
    if (fd >= 0) close(fd);
    pack_free(&pack);
}

void blender_unpack(const char *scripts, const char *folder)
{
    char path[PATH_ROOM], trouble[256];
    const int fd = open(scripts, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) return;
    snprintf(path, sizeof path, "%s/tmp/scripts", folder);
    if (pack_unfold(fd, path, trouble)) folder_remove(path);
    close(fd);
}

void blender_ask(struct blender *b, const char *folder, const char *scripts, bool gpus)
{
    static const char *const version[] = {"blender", "--version", NULL};
    static const char *const devices[] = {"blender",    "-b", "--factory-startup", "-noaudio", "--python-expr",
                                          list_devices, NULL};
    const char *const start[ASKED_WORDS] = {
        blender_with_scripts[0], blender_with_scripts[1], "blender", "-b", "--factory-startup", "-noaudio", NULL};
    char said[4096], why[SANDBOX_WHY_SIZE], line[32];
    *b = (struct blender){.computes[RENDER_CPU] = true};
    if (!sandbox_ask(folder, start, false, said, sizeof said, why) && render_version_read(said, b->version))
        pack_scripts(folder, scripts);
    else if (sandbox_ask(folder, version, false, said, sizeof said, why) || !render_version_read(said, b->version))
        gpus = false;
    if (gpus && !sandbox_ask(folder, devices, true, said, sizeof said, why)) {
        for (int i = RENDER_CPU + 1; i < RENDER_DEVICES; i++) {
            snprintf(line, sizeof line, "\ncomputes on %s\n", render_device_names[i]);
            b->computes[i] = strstr(said, line);
        }
    }
    folder_remove(folder);
}

void blender_name(const struct blender *b, char name[BLENDER_NAME_SIZE])
{
    int used = snprintf(name, BLENDER_NAME_SIZE, "Blender %.16s", b->version);
    for (int i = RENDER_CPU + 1; i < RENDER_DEVICES && used < BLENDER_NAME_SIZE; i++)
        if (b->computes[i])
            used += snprintf(name + used, BLENDER_NAME_SIZE - (size_t)used, " %s", render_device_names[i]);
}

bool blender_read(const char *name, struct blender *b)
{
    static const char begins[] = "Blender ";
    char word[16];
    *b = (struct blender){.computes[RENDER_CPU] = true};
    if (strncmp(name, begins, strlen(begins)) != 0 || !render_version_read(name, b->version)) return false;
    for (int i = RENDER_CPU + 1; i < RENDER_DEVICES; i++) {
        snprintf(word, sizeof word, " %s", render_device_names[i]);
        const char *at = strstr(name, word);
        b->computes[i] = at && (!at[strlen(word)] || at[strlen(word)] == ' ');
    }
    return true;
}
