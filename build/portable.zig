//! The program for any Linux with glibc 2.28 or newer: all other libraries are linked in, built by Zig from Debian's sources
//! (build/package/libraries.sh). Those that are opened when they are needed (core/library.h) are in it, too.
const std = @import("std");
const build = @import("../build.zig");
const client = @import("client.zig");
const device = @import("device.zig");
const gpu = @import("gpu.zig");
const page = @import("page.zig");

/// `zig build portable`, or for one architecture `portable:x86_64`. What an archive tells of its program, such as manual pages,
/// comes from the one for this machine.
pub fn steps(b: *std.Build, image_files: std.Build.LazyPath) *std.Build.Step {
    const all = b.step("portable", "The program for any Linux into zig-out/portable");
    const arches = [_]std.Target.Cpu.Arch{ .x86_64, .aarch64 };
    var built: [arches.len]Built = undefined;
    for (&built, arches) |*one, arch| one.* = programs(b, arch, image_files);
    const teller = for (built, arches) |one, arch| {
        if (arch == b.graph.host.result.cpu.arch) break one.mycel;
    } else built[0].mycel;
    for (built, arches) |one, arch| {
        const step = b.step(b.fmt("portable:{t}", .{arch}), b.fmt("The same for {t} alone", .{arch}));
        step.dependOn(archive(b, arch, one, teller));
        all.dependOn(step);
        if (arch != b.graph.host.result.cpu.arch) continue;
        b.step("image", "A container image of it into zig-out/image").dependOn(image(b, one));
        device.folderStep(b, one.for_gpus, one.libraries);
    }
    return all;
}

/// `mycel` lies beside the other programs and libraries; `alone` needs none of them built. `for_gpus` is a folder with
/// tests/device in place of the benchmarks.
const Built = struct { mycel: std.Build.LazyPath, alone: std.Build.LazyPath, for_gpus: std.Build.LazyPath, libraries: std.Build.LazyPath };

fn programs(b: *std.Build, arch: std.Target.Cpu.Arch, image_files: std.Build.LazyPath) Built {
    const libraries = b.addSystemCommand(&.{ "build/package/libraries.sh", @tagName(arch) });
    libraries.setCwd(b.path("."));
    libraries.has_side_effects = true; // looks itself at what is there
    const place = b.allocator.create(std.Build.GeneratedFile) catch @panic("OOM");
    place.* = .{ .step = &libraries.step, .path = b.pathFromRoot(b.fmt(".cache/portable/{t}", .{arch})) };
    const folder = std.Build.LazyPath{ .generated = .{ .file = place } };
    const target = b.resolveTargetQuery(.{ .cpu_arch = arch, .os_tag = .linux, .abi = .gnu, .cpu_model = .baseline, .glibc_version = .{ .major = 2, .minor = 28, .patch = 0 } });
    var c = build.Context{
        .b = b,
        .target = target,
        .optimize = .ReleaseFast,
        .sysroot = folder,
        .whole = true,
        .images = gpu.object(b, image_files, arch),
        .page = page.object(b, arch),
        .fake_driver = undefined,
    };
    const lean = b.addWriteFiles();
    const alone = build.mycel(&c, true).getEmittedBin();
    const program = lean.addCopyFile(alone, "bin/mycel");
    _ = lean.addCopyFile(build.mycelBench(&c, true).getEmittedBin(), "lib/mycel/mycel-bench");
    const for_gpus = b.addWriteFiles();
    _ = for_gpus.addCopyFile(alone, "bin/mycel");
    _ = for_gpus.addCopyFile(build.deviceTests(&c).getEmittedBin(), "bin/test-device");
    client.copyInto(&c, &.{ lean, for_gpus });
    return .{ .mycel = program, .alone = alone, .for_gpus = for_gpus.getDirectory(), .libraries = folder };
}

fn archive(b: *std.Build, arch: std.Target.Cpu.Arch, built: Built, teller: std.Build.LazyPath) *std.Build.Step {
    const package = b.addSystemCommand(&.{"build/package/portable.sh"});
    package.setCwd(b.path("."));
    package.addArg(@tagName(arch));
    package.addFileArg(built.mycel);
    package.addFileArg(teller);
    package.addDirectoryArg(built.libraries);
    package.addArg("zig-out/portable");
    package.has_side_effects = true;
    return &package.step;
}

fn image(b: *std.Build, built: Built) *std.Build.Step {
    const package = b.addSystemCommand(&.{"build/package/image.py"});
    package.setCwd(b.path("."));
    package.addFileArg(built.alone);
    package.addDirectoryArg(built.libraries.path(b, "licences"));
    package.addArg("zig-out/image");
    package.has_side_effects = true;
    return &package.step;
}

/// What a program that carries all its libraries is linked with besides.
pub fn whole(exe: *std.Build.Step.Compile) void {
    const root = exe.root_module;
    root.link_libcpp = true; // of libzmq
    exe.rdynamic = true;
    for ([_][2][]const u8{ .{ "microhttpd", "MHD_start_daemon" }, .{ "seccomp", "seccomp_init" }, .{ "fuse3", "fuse_session_new" } }) |own| {
        exe.forceUndefinedSymbol(own[1]);
        build.linkSystem(root, own[0]);
    }
}
