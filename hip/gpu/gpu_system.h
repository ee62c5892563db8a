// Linux's data on GPUs, mostly AMD's, for what their driver doesn't report: access rights, the size of a card's
// own memory, its processor, and its readings. Files of `/dev`, `/proc` and `/sys`; MYCEL_SYSTEM names another root.
#ifndef HIP_GPU_GPU_SYSTEM_H
#define HIP_GPU_GPU_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hip/gpu/gpu_reading.h"

// False if no driver can show a GPU, since Linux has no vendor's module and no library is named. It loads nothing.
bool gpu_system_has_driver(void);
bool gpu_system_has_module(bool amd);  // Linux has that vendor's; false in WSL2, where it needs none
bool gpu_system_is_wsl(void);          // Windows has the GPUs
// True if AMD's kernel driver is loaded but this user has no access; `why` gets a remedy.
bool gpu_system_forbids(char *why, size_t why_size);
// Size of the card's own memory in bytes; false if the kernel doesn't report it. For an integrated GPU, the driver's
// total also includes system memory.
bool gpu_system_memory(const char *pci, uint64_t *out);
// The bytes of the machine's memory that Linux could give out without swapping (MemAvailable); false if it doesn't say.
bool gpu_system_available_memory(uint64_t *out);
// The processor's name for compilers ("gfx1032"); returns its version from the kernel (100302), or 0 if unknown.
uint32_t gpu_system_processor(const char *pci, char name[16]);
// Lists the PCI addresses of AMD's cards that this user can open, in ROCm's order. Returns their number.
uint32_t gpu_system_list_amd(char (*addresses)[16], uint32_t capacity);
// Opens /dev/kfd and the render node of each GPU that it lists. ROCm doesn't start without any of them, since it sets a
// memory policy for each. False: `why` names one that can't be opened.
bool gpu_system_opens_amd(char *why, size_t why_size);
// True for AMD's graphics in a processor.
bool gpu_system_is_integrated(const char *pci);
// GPUs that XGMI links have the same number; 0: it has no such link.
uint64_t gpu_system_hive(const char *pci);

// ---- readings ----

enum gpu_power_state { GPU_STAYS_AWAKE, GPU_MAY_SLEEP, GPU_ASLEEP };

// The state of any vendor's GPU in Linux's runtime power management. Asking doesn't wake it.
enum gpu_power_state gpu_system_power_state(const char *pci);
// True if the drivers' process ids are this process's. In a container and in WSL2 they aren't.
bool gpu_system_shares_pids(void);
// Sets the total and the used memory of an AMD GPU, which stays asleep.
void gpu_system_read_memory(const char *pci, struct gpu_reading *r);
// Sets its utilisation, temperature and power. That asks the firmware, which may wake the GPU, or hang.
void gpu_system_read_sensors(const char *pci, struct gpu_reading *r);
// Its id in the kernel's driver for ROCm; 0: unknown.
uint32_t gpu_system_kfd_id(const char *pci);
void gpu_system_list_processes(uint32_t kfd_id, struct gpu_processes *out);

#endif
