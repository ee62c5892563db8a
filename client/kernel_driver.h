// Surroundings of the compiler driver, the program mycel that kernel.c starts. They differ in a task's part. Any
// thread.
#ifndef CLIENT_KERNEL_DRIVER_H
#define CLIENT_KERNEL_DRIVER_H

const char *kernel_driver_folder(void);  // for temporary files
// Explains why the driver couldn't be started, and returns MYCEL_NOT_FOUND. `error`: an errno.
int kernel_driver_explain_absence(const char *program, int error);

#endif
