// Device files of the GPUs and folders of their drivers, for programs that get GPUs (`up --lend-gpu`). Any thread.
#ifndef NODE_SANDBOX_GPU_NODES_H
#define NODE_SANDBOX_GPU_NODES_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

enum { GPU_NODES_MAX = 160, GPU_NODE_SIZE = 64, GPU_GROUPS_MAX = 8, GPU_FOLDERS_MAX = 5, GPU_FOLDER_SIZE = 256 };

// Finds device files of AMD's, Intel's, NVIDIA's and WSL2's drivers in `dev` (/dev): "dri/renderD128". Excludes those
// that configure or monitor a card, or show pictures.
size_t gpu_nodes_find(const char *dev, char names[GPU_NODES_MAX][GPU_NODE_SIZE]);
// Keeps those of the cards at these PCI addresses, which commas separate, and those that all cards share; all, if the
// system doesn't say which are a card's. `root` is "" for this machine, or a folder with sys/ and proc/.
// Returns their number.
size_t gpu_nodes_of_card(const char *root, const char *pci, char names[GPU_NODES_MAX][GPU_NODE_SIZE], size_t count);
// Does each of these cards have device files of its own on this machine? In WSL2 none has.
bool gpu_nodes_are_apart(const char *pci);
// Moves the files of these cards to the end, and returns the number of the others; 0 if the system doesn't say which
// are a card's.
size_t gpu_nodes_without_card(const char *root, const char *pci, char names[GPU_NODES_MAX][GPU_NODE_SIZE],
                              size_t count);
// Finds the groups whose members may open them, except for root's.
size_t gpu_nodes_groups(const char *dev, gid_t groups[GPU_GROUPS_MAX]);
// The folders outside /usr from which drivers load libraries and settings; a machine may lack any. Returns their
// number.
size_t gpu_folders(char paths[GPU_FOLDERS_MAX][GPU_FOLDER_SIZE]);

#endif
