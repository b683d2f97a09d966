/*
 * main.c
 *	  Reads the command line of the program replp2p, and runs the command.
 */
#include "postgres_fe.h"

#include <limits.h>

#include "fe_utils/option_utils.h"
#include "getopt_long.h"

#include "p2p_version.h"

#include "commands.h"
#include "output.h"
#include "session.h"

Options options = {.copy = "everything", .interval_s = 2, .limit = 20};

typedef struct Command
{
	const char *name;
	int (*run)(void);
	const char *takes; /* codes of its options, besides COMMON_OPTIONS */
	const char *needs;
	const char *summary;
	const char *argument; /* for --help; in brackets if it is optional; NULL if it has none */
} Command;

#define COMMON_OPTIONS "dhpUwW"
#define SHORT_OPTIONS "d:h:p:U:wWt:nyf"

static const Command commands[] = {
	{"check", command_check, "nJA", "", "show what in a database needs care with several writers"},
	{"init", command_init, "NPnJ", "N", "make a database the first node of a new group"},
	{"add", command_add, "NVPHRCynJ", "NV", "make a database a node of an existing group"},
	{"status", command_status, "nJ", "", "show all nodes of the group"},
	{"top", command_top, "IKnJ", "", "show all nodes of the group continuously"},
	{"health", command_health, "nJ", "", "show what needs attention, and what to do"},
	{"events", command_events, "fxJ", "", "show what has happened in the group"},
	{"serve", command_serve, "LTSYZI", "", "serve the console, metrics and readiness over HTTP"},
	{"verify", command_verify, "tnJ", "", "compare the tables and the schema of all nodes"},
	{"repair", command_repair, "tFynJ", "t", "give a table here the rows of another node"},
	{"conflicts", command_conflicts, "tMnJ", "", "show lost work, and the latest conflicts"},
	{"leader", command_leader, "OnJ", "", "show, set or move the node that accepts all writes",
	 "[NAME]"},
	{"config", command_config, "nJ", "", "show the settings of all nodes, or change one on all",
	 "[NAME | set NAME VALUE | reset NAME]"},
	{"feed", command_feed, "NVPynJ", "", "show the feeds, or add another group as a partner",
	 "[PARTNER]"},
	{"maintenance", command_maintenance, "nJ", "", "take this node out of service, or back",
	 "on|off"},
	{"rotate-password", command_rotate_password, "XnJ", "",
	 "change the password for peers on all nodes"},
	{"rejoin", command_rejoin, "VPHDynJ", "", "let a node that has lost its state join again"},
	{"upgrade", command_upgrade, "VPynJ", "", "take a node through pg_upgrade", "prepare|finish"},
	{"remove", command_remove, "NEXGynJ", "", "remove a node from its group"},
	{"uninstall", command_uninstall, "AGynJ", "", "remove replp2p from this node, or from all"},
};

typedef struct Option
{
	char code;
	const char *name;
	const char *value; /* for --help; NULL for a flag */
	const char *summary;
	const char **text;
	int *number;
	bool *flag;
} Option;

static const Option all_options[] = {
	{'N', "name", "NAME", "name of the node; for feed, of this group", &options.name},
	{'V', "via", "DSN", "connection to a member, or for feed, to the partner", &options.via},
	{'P', "peer-dsn", "DSN", "how other nodes connect, if not as this program does",
	 &options.peer_dsn},
	{'H', "hubs", "NAMES", "be a spoke, which connects only to these members", &options.hubs},
	{'R', "role", "ROLE", "peer (default), read_only or relay", &options.role},
	{'C', "copy", "WHAT", "everything (default), or differences", &options.copy},
	{'t', "table", "TABLE", "name of the table", &options.table},
	{'F', "from", "NAME", "node that has the right rows", &options.from},
	{'M', "limit", "NUMBER", "show so many conflicts (default: 20)", .number = &options.limit},
	{'f', "follow", NULL, "go on, and print each new event", .flag = &options.follow},
	{'x', "exec", "COMMAND", "run this shell command for each new event", &options.exec},
	{'L', "listen", "[HOST:]PORT", "address for HTTP (default: 127.0.0.1:8432)", &options.listen},
	{'T', "token-file", "FILE", "token that clients need for all but readiness",
	 &options.token_file},
	{'S', "tls-cert", "FILE", "certificate chain for HTTPS", &options.tls_cert},
	{'Y', "tls-key", "FILE", "private key for HTTPS", &options.tls_key},
	{'Z', "conflicts-as", "ROLE", "show the conflicts that this role may see",
	 &options.conflicts_as},
	{'I', "interval", "SECONDS", "time between two updates (default: 2)",
	 .number = &options.interval_s},
	{'K', "count", "NUMBER", "exit after so many updates", .number = &options.count},
	{'E', "evict", NULL, "evict the node even if it is running", .flag = &options.evict},
	{'X', "force", NULL, "do not wait for other nodes", .flag = &options.force},
	{'A', "all", NULL, "show all findings; or dissolve the whole group", .flag = &options.all},
	{'D', "discard", NULL, "discard the writes that only this node has", .flag = &options.discard},
	{'G', "save-displaced", "FILE", "first write the displaced rows to this new file",
	 &options.save_displaced},
	{'O', "off", NULL, "let all nodes accept writes again", .flag = &options.off},
	{'y', "yes", NULL, "do not ask for confirmation", .flag = &options.yes},
	{'n', "dry-run", NULL, "print the SQL, and change nothing", .flag = &options.dry_run},
	{'J', "json", NULL, "print the result as JSON", .flag = &options.json},
	{'d', "dbname", "DSN", "database name or connection string", &options.dbname},
	{'h', "host", "HOSTNAME", "database server host or socket directory", &options.host},
	{'p', "port", "PORT", "database server port", &options.port},
	{'U', "username", "USERNAME", "user name to connect as", &options.username},
	{'w', "no-password", NULL, "never prompt for password", .flag = &options.no_password},
	{'W', "password", NULL, "force password prompt", .flag = &options.password},
};

static const Option *
option_of(int code)
{
	for (size_t i = 0; i < lengthof(all_options); i++)
	{
		if (all_options[i].code == code)
			return &all_options[i];
	}
	return NULL;
}

static void
options_print(const char *title, const char *codes)
{
	printf("\n%s:\n", title);
	for (; *codes != '\0'; codes++)
	{
		const Option *option = option_of(*codes);

		printf("  %3s --%-19s %s\n", strchr(SHORT_OPTIONS, *codes) ? psprintf("-%c,", *codes) : "",
			   option->value ? psprintf("%s=%s", option->name, option->value) : option->name,
			   option->summary);
	}
}

/* Print the help for a command, or with NULL, for the program. */
static void
help_print(const Command *command)
{
	if (command == NULL)
	{
		printf("replp2p sets up, watches and runs a group of replicating PostgreSQL databases.\n\n"
			   "Usage:\n  replp2p COMMAND [OPTION]...\n\nCommands:\n");
		for (size_t i = 0; i < lengthof(commands); i++)
			printf("  %-16s %s\n", commands[i].name, commands[i].summary);
		printf("\nOptions:\n  -V, --version             output version information, then exit\n"
			   "  -?, --help                show this help, or that of a command, then exit\n");
	}
	else
	{
		printf("replp2p %s: %s.\n\nUsage:\n  replp2p %s", command->name, command->summary,
			   command->name);
		for (const char *code = command->needs; *code != '\0'; code++)
			printf(" --%s=%s", option_of(*code)->name, option_of(*code)->value);
		if (command->argument != NULL)
			printf(" %s", command->argument);
		printf(" [OPTION]...\n");
		options_print("Options", command->takes);
	}
	options_print("Connection options", COMMON_OPTIONS);
}

static bool
is_help(const char *argument)
{
	return strcmp(argument, "--help") == 0 || strcmp(argument, "-?") == 0;
}

static void
option_store(const Option *option, char *value)
{
	if (option->flag != NULL)
		*option->flag = true;
	else if (option->number != NULL)
	{
		if (!option_parse_int(value, psprintf("--%s", option->name), 1, INT_MAX, option->number))
			exit(failure_status);
	}
	else
	{
		*option->text = pg_strdup(value);
		/* a connection string can contain a password, which the process list must not keep */
		if (strstr(value, "password") != NULL || strchr(value, '@') != NULL)
			memset(value, 'x', strlen(value));
	}
}

/* Store an argument that is no option. A value of a setting can begin with a dash, like -1. */
static void
argument_read(const Command *command, const char *argument, int argc, char **argv)
{
	const char *hint = psprintf("Try \"replp2p %s --help\" for more information.", command->name);
	bool sets = strcmp(argument, "set") == 0;

	if (command->argument == NULL || options.argument != NULL)
		fail(hint, "too many command-line arguments");
	if (command->run == command_config && strcmp(argument, "show") == 0)
		return; /* that is the default */
	options.argument = argument;
	if (command->run != command_config || (!sets && strcmp(argument, "reset") != 0))
		return;
	if (argc - optind < 1 + sets || argv[optind][0] == '-')
		fail(hint, "config %s needs the name of a setting%s", argument, sets ? " and a value" : "");
	options.setting = argv[optind++];
	options.value = sets ? argv[optind++] : NULL;
}

static void
options_read(const Command *command, int argc, char **argv)
{
	const char *hint = psprintf("Try \"replp2p %s --help\" for more information.", command->name);
	struct option longs[lengthof(all_options) + 1] = {0};
	int code;

	for (size_t i = 0; i < lengthof(all_options); i++)
		longs[i] = (struct option) {all_options[i].name, all_options[i].value != NULL, NULL,
									all_options[i].code};
	optind = 2;
	/* with the dash, getopt_long() returns each argument as option 1 */
	while ((code = getopt_long(argc, argv, "-" SHORT_OPTIONS, longs, NULL)) != -1)
	{
		if (code == 1)
		{
			argument_read(command, optarg, argc, argv);
			continue;
		}
		if (option_of(code) == NULL)
		{
			pg_log_error_hint("%s", hint);
			exit(failure_status);
		}
		if (strchr(command->takes, code) == NULL && strchr(COMMON_OPTIONS, code) == NULL)
			fail(hint, "command %s has no option --%s", command->name, option_of(code)->name);
		option_store(option_of(code), optarg);
	}
	while (optind < argc)
		argument_read(command, argv[optind++], argc, argv);
	if (command->argument != NULL && command->argument[0] != '[' && options.argument == NULL)
		fail(hint, "command %s needs an argument: %s", command->name, command->argument);
	for (const char *needed = command->needs; *needed != '\0'; needed++)
	{
		if (*option_of(*needed)->text == NULL)
			fail(hint, "command %s needs the option --%s", command->name, option_of(*needed)->name);
	}
}

int
main(int argc, char **argv)
{
	const char *first = argc > 1 ? argv[1] : "";
	const Command *command = NULL;
	int status;

	pg_logging_init(argv[0]);
	if (strcmp(first, "--version") == 0 || strcmp(first, "-V") == 0)
	{
		printf("replp2p %s (PostgreSQL " PG_MAJORVERSION ")\n", p2p_release);
		return EXIT_SUCCESS;
	}
	for (size_t i = 0; i < lengthof(commands); i++)
	{
		if (strcmp(first, commands[i].name) == 0)
			command = &commands[i];
	}
	if (is_help(first) || is_help(argv[argc - 1]))
	{
		help_print(command);
		return EXIT_SUCCESS;
	}
	if (command == NULL)
		fail("Try \"replp2p --help\" for more information.",
			 "the first argument must be a command");
	if (command->run == command_health)
		failure_status = EXIT_UNKNOWN;
	options_read(command, argc, argv);
	interrupts_catch();
	status = command->run();
	if (fflush(stdout) != 0 || ferror(stdout))
		fail(NULL, "could not write the result: %m");
	return status;
}
