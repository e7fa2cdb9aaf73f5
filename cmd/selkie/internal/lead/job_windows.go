package lead

import (
	"os"
	"os/exec"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// A job is the job object that contains a command and its descendants. Its handle stays open until
// this process ends, and then the system kills what is left in it.
type job struct {
	handle windows.Handle
	exit   chan outcome
	empty  chan struct{}
}

func startJob(command, env []string) (*job, error) {
	handle, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, err
	}
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	_, err = windows.SetInformationJobObject(handle, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
	if err != nil {
		return nil, err
	}
	c := exec.Command(command[0], command[1:]...)
	c.Env = env
	c.Stdin = os.Stdin
	c.Stdout = os.Stdout
	c.Stderr = os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_SUSPENDED} // so that it starts nothing outside of the job
	if err := c.Start(); err != nil {
		return nil, err
	}
	j := &job{handle: handle, exit: make(chan outcome, 1), empty: make(chan struct{})}
	if err := j.admit(uint32(c.Process.Pid)); err != nil {
		_ = c.Process.Kill()
		_ = c.Wait()
		return nil, err
	}
	go j.await(c)
	return j, nil
}

// admit puts a suspended process into the job, and resumes it.
func (j *job) admit(pid uint32) error {
	process, err := windows.OpenProcess(windows.PROCESS_SET_QUOTA|windows.PROCESS_TERMINATE, false, pid)
	if err != nil {
		return err
	}
	defer windows.Close(process)
	if err := windows.AssignProcessToJobObject(j.handle, process); err != nil {
		return err
	}
	id, err := firstThread(pid)
	if err != nil {
		return err
	}
	thread, err := windows.OpenThread(windows.THREAD_SUSPEND_RESUME, false, id)
	if err != nil {
		return err
	}
	defer windows.Close(thread)
	_, err = windows.ResumeThread(thread)
	return err
}

// firstThread returns the ID of a new process's thread, which package exec does not reveal.
func firstThread(pid uint32) (uint32, error) {
	threads, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPTHREAD, 0)
	if err != nil {
		return 0, err
	}
	defer windows.Close(threads)
	entry := windows.ThreadEntry32{Size: uint32(unsafe.Sizeof(windows.ThreadEntry32{}))}
	err = windows.Thread32First(threads, &entry)
	for err == nil && entry.OwnerProcessID != pid {
		err = windows.Thread32Next(threads, &entry)
	}
	return entry.ThreadID, err
}

func (j *job) await(c *exec.Cmd) {
	defer close(j.empty)
	_ = c.Wait() // the state has the exit code
	j.exit <- outcome{Status: c.ProcessState.ExitCode()}
	for !j.isEmpty() {
		time.Sleep(killPause)
	}
}

func (j *job) isEmpty() bool {
	var accounts struct { // JOBOBJECT_BASIC_ACCOUNTING_INFORMATION
		_      [4]int64
		_      [2]uint32
		active uint32
		_      uint32
	}
	err := windows.QueryInformationJobObject(j.handle, windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(&accounts)), uint32(unsafe.Sizeof(accounts)), nil)
	return err == nil && accounts.active == 0
}

func (j *job) exited() <-chan outcome { return j.exit }
func (j *job) gone() <-chan struct{}  { return j.empty }

// Windows has no signals with which to ask a process to end.
func (j *job) signal(syscall.Signal) {}
func (j *job) terminate()            {}

func (j *job) kill() { _ = windows.TerminateJobObject(j.handle, exit.LeaseLost) } // killAll tries again
