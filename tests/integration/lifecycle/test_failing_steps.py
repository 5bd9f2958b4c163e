"""A stop always finishes and a restart always returns, whichever step fails."""

import os
import pty
import signal
import socket
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.harness import Gateway, Server, wait_until
from tests.support.variants import variants

PROGRAM = """
import pkgutil, signal, time
from hearth.cli import main

def fail(*args, **options):
    raise RuntimeError("injected")

def block(*args):
    time.sleep(600)

async def hang(*args):
    await __import__("asyncio").sleep(600)

def terminate():
    if not pkgutil.resolve_name("hearth.server.workers.reexec.is_dry_run")():
        signal.raise_signal(signal.SIGTERM)

for name, value in {%s}.items():
    owner, _, attribute = name.rpartition(".")
    setattr(pkgutil.resolve_name("hearth." + owner), attribute, value)
main()
"""

OPTIONAL_STEPS = (
    "server.run.migrate_emoji_images",
    "server.run.monitor_network",
    "server.run.drain_requests",
    "server.leader_services.start_file_transfer",
    "server.leader_services.stop_import_tasks",
    "server.leader_services.LeaderServices.create_first_claim_link",
    "server.leader_services.MaintenanceService.close",
    "server.bootstrap.flush_token_uses",
    "server.bootstrap.ImagePool.close",
    "server.bootstrap.OnlineBackupWriter.close",
    "server.run.AdminServer.close",
    "server.run.HttpsManager.close",
    "server.voice.VoiceGateway.close",
)


def faulty_server(tmp_path, faults, **env):
    """Return a server in which these names have other values, also after a restart."""
    server = Server(tmp_path / "data", **env)
    values = ", ".join(f"{name!r}: {value}" for name, value in faults.items())
    server.program = PROGRAM % values
    return server


async def wait_for_log(server, text, count=1):
    def is_logged():
        assert server.process.poll() is None, server.log.read_text()
        return server.log.read_text().count(text) >= count

    await wait_until(is_logged)


async def restart(server, number=signal.SIGUSR2):
    before = server.log.read_text().count("ready listeners=")
    server.process.send_signal(number)
    await wait_for_log(server, "ready listeners=", before + 1)


async def test_failing_optional_steps_cost_neither_the_restart_nor_a_session(tmp_path):
    faults = dict.fromkeys(OPTIONAL_STEPS, "fail") | {
        "server.leader_services.AdminCallRunner.close": "hang",
        "server.optional_steps.STEP_TIMEOUT_S": 1.5,
    }
    server = faulty_server(tmp_path, faults).start()
    ann = server.create_user("ann")
    old = await ann.connect()
    await restart(server)
    new = await Gateway.open(server)
    await new.send(6, {"token": ann.token, "session_id": old.session_id, "seq": old.seq})
    await new.event("RESUMED")
    await new.close()
    await ann.close()
    assert server.log.read_text().count("RuntimeError: injected") >= len(OPTIONAL_STEPS)
    assert server.stop() == 0


@pytest.mark.parametrize("fault", variants("fail", "block"))
async def test_a_restart_returns_even_if_a_required_step_fails(tmp_path, fault):
    faults = {
        "runtime.runtime.Runtime.end_commits": fault,
        "server.upgrades.restart.STOP_TIMEOUT_S": 2 if fault == "block" else 60,
    }
    server = faulty_server(tmp_path, faults).start()
    await restart(server)
    assert server.stop() == 1


def test_a_stop_signal_cancels_a_restart_after_the_loop_has_closed(tmp_path):
    faults = {"server.upgrades.restart.is_recovery_requested": "terminate"}
    server = faulty_server(tmp_path, faults).start()
    server.process.send_signal(signal.SIGUSR2)
    assert server.process.wait(30) == 0
    server.stop()


def test_the_supervisor_kills_a_process_that_does_not_stop(tmp_path):
    faults = {
        "runtime.runtime.Runtime.end_commits": "block",
        "server.upgrades.restart.STOP_TIMEOUT_S": 2,
    }
    server = faulty_server(tmp_path, faults, HEARTH_SERVER_WORKERS="2").start()
    server.stop()
    assert "worker killed after stop timeout worker=0" in server.log.read_text()


async def test_sessions_that_would_miss_a_commit_are_not_saved(tmp_path):
    faults = {"runtime.runtime.BackgroundTasks.wait": "hang"}
    server = faulty_server(tmp_path, faults | {"server.leader_services.COMMIT_TIMEOUT_S": 0.1})
    assert server.start().stop() == 0
    assert [*server.data.glob("sessions*")] == []


async def test_a_restart_survives_a_closed_output_and_repeated_signals(tmp_path):
    """A service has no terminal, and a script may read only its first line."""
    server = Server(tmp_path / "data")
    server.prefix = ("setsid",)
    server.start().process.stdout.close()
    (server.data / "sessions.txt").write_text("The operator's notes.")
    server.process.send_signal(signal.SIGHUP)
    await wait_for_log(server, "restarting program=")
    for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
        server.process.send_signal(number)
    await wait_for_log(server, "ready listeners=", 2)
    assert server.stop() == 0
    assert (server.data / "sessions.txt").exists()


def test_closing_the_terminal_stops_the_server_cleanly(tmp_path):
    terminal, device = pty.openpty()
    server = Server(tmp_path / "data")
    # Under nohup, the server would inherit an ignored SIGHUP.
    command = f'exec env --default-signal=HUP "$@" <{os.ttyname(device)}'
    server.prefix = ("setsid", "sh", "-c", command, "sh")
    server.start()
    os.close(terminal)
    os.close(device)
    assert server.process.wait(30) == 0
    assert (server.data / "sessions").exists()
    server.stop()


async def test_the_old_process_goes_on_if_the_new_one_could_not_start(tmp_path):
    config, data = tmp_path / "config.toml", tmp_path / "data"
    config.write_text('[http]\nlisten = ["127.0.0.1:0"]\n')
    server = Server(data)
    # The address must come from the file, not from the harness.
    server.prefix = ("sh", "-c", f'exec "$1" -m hearth serve --data {data} --config {config}', "sh")
    server.start()
    (tmp_path / "broken.pem").write_text("Not a certificate.")
    with closing(socket.create_server(("127.0.0.1", 0))) as other:
        changes = {
            "Address already in use": f'[http]\nlisten = ["127.0.0.1:{other.getsockname()[1]}"]',
            "broken.pem": '[tls]\ncertificate = "{0}"\nkey = "{0}"'.format(tmp_path / "broken.pem"),
        }
        # A log rotator's SIGUSR1 must not skip the checks.
        numbers = iter((signal.SIGUSR2, signal.SIGUSR1))
        for count, (reason, text) in enumerate(changes.items(), 1):
            config.write_text(text)
            server.process.send_signal(next(numbers))
            await wait_for_log(server, "server not restarted", count)
            assert reason in server.log.read_text().splitlines()[-1]
    assert server.stop() == 0


@pytest.mark.parametrize("workers", variants(1, 2))
async def test_a_failing_task_raises_an_alert_until_it_recovers(
    tmp_path: Path, workers: int
) -> None:
    fixed = tmp_path / "fixed"
    # Only followers refresh the log, so their report has to reach the leader.
    work = (
        "server.jobs.HttpServer.sweep"
        if workers == 1
        else "store.messages.reader.ReadOnlyLog.refresh"
    )
    faults = {
        work: f"lambda _: open({str(fixed)!r}).close()",
        "runtime.periodic.ALERT_AFTER_S": 0,
        "server.operator.task_alerts.REPORT_INTERVAL_S": 0.1,
    }
    server = faulty_server(tmp_path, faults, HEARTH_SERVER_WORKERS=str(workers)).start()
    await wait_for_log(server, "alert key=background-task", workers)
    fixed.touch()
    processes = 1 if workers == 1 else workers + 1
    await wait_for_log(server, "alert cleared key=background-task", processes)
    assert server.log.read_text().count("job failed name=") == workers
    assert server.stop() == 0
