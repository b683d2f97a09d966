/*
 * commands.h
 *	  The command line, and the commands that it selects.
 */
#ifndef CLI_COMMANDS_H
#define CLI_COMMANDS_H

/* The options. A text that was not given is NULL. They do not change after main() has read them. */
typedef struct Options
{
	const char *dbname, *host, *port, *username;
	const char *name, *via, *peer_dsn, *hubs, *role, *copy;
	const char *table, *from, *listen;
	const char *token_file, *tls_cert, *tls_key, *conflicts_as;
	const char *argument;
	const char *setting, *value; /* of "config set", or without a value, of "config reset" */
	const char *exec, *save_displaced;
	int interval_s;
	int count; /* 0: no limit */
	int limit;
	bool password, no_password;
	bool dry_run, json, yes, evict, discard, off, force, all, follow;
} Options;

extern Options options;

/* The command has worked so far, and the user must act. */
#define EXIT_ACTION 2
/* Replaces EXIT_FAILURE for the command health. */
#define EXIT_UNKNOWN 3
#define EXIT_INTERRUPTED 130

/* Each command returns its exit status. */
int command_init(void);
int command_add(void);
int command_check(void);
int command_status(void);
int command_top(void);
int command_health(void);
int command_verify(void);
int command_repair(void);
int command_conflicts(void);
int command_remove(void);
int command_uninstall(void);
int command_rejoin(void);
int command_rotate_password(void);
int command_upgrade(void);
int command_maintenance(void);
int command_leader(void);
int command_serve(void);
int command_events(void);
int command_config(void);
int command_feed(void);

#endif /* CLI_COMMANDS_H */
