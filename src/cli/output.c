/*
 * output.c
 *	  What the program prints. Names and values come from users, so control characters are replaced.
 */
#include "postgres_fe.h"

#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "fe_utils/print.h"

#include "at_once.h"
#include "commands.h"
#include "hints.h"
#include "output.h"

#define COLUMNS 80
#define BAR_WIDTH 16
/* Time between two lines of progress, if stderr is no terminal. */
#define PROGRESS_LOG_S 5

int failure_status = EXIT_FAILURE;

static bool shows_progress = false;

/* Return the number of UTF8 in libpq, which can be of another version than the server's headers. */
static int
utf8(void)
{
	return pg_char_to_encoding("UTF8");
}

char *
text_clean(const char *text)
{
	char *copy = pg_strdup(text);

	for (unsigned char *c = (unsigned char *) copy; *c != '\0'; c++)
	{
		if (c[0] == 0xc2 && c[1] >= 0x80 && c[1] < 0xa0)
			c[0] = c[1] = '?';
		else if ((*c < ' ' && *c != '\n' && *c != '\t') || *c == 0x7f)
			*c = '?';
	}
	return copy;
}

static void
part_print(enum pg_log_level level, enum pg_log_part part, const char *text)
{
	char *clean = text_clean(text != NULL ? text : "");
	char *hint = part == PG_LOG_HINT ? hint_translate(clean) : NULL;

	progress_clear();
	if (clean[0] != '\0')
		pg_log_generic(level, part, "%s", hint != NULL ? hint : clean);
	free(hint);
	free(clean);
}

void
fail(const char *hint, const char *format, ...)
{
	char message[4096];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(message, sizeof(message), format, arguments);
	va_end(arguments);
	failure_begin();
	part_print(PG_LOG_ERROR, PG_LOG_PRIMARY, message);
	part_print(PG_LOG_ERROR, PG_LOG_HINT, hint);
	failure_end(failure_status);
}

void
message_print(enum pg_log_level level, const PGresult *result)
{
	const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);

	part_print(level, PG_LOG_PRIMARY, message != NULL ? message : PQresultErrorMessage(result));
	part_print(level, PG_LOG_DETAIL, PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL));
	part_print(level, PG_LOG_HINT, PQresultErrorField(result, PG_DIAG_MESSAGE_HINT));
}

static int
columns_of(int file)
{
	struct winsize size;

	return ioctl(file, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : COLUMNS;
}

void
table_print(const PGresult *rows, bool expanded)
{
	printQueryOpt style = {.topt = {.format = PRINT_WRAPPED,
									.expanded = expanded,
									.border = expanded,
									.start_table = true,
									.stop_table = true,
									.encoding = utf8(),
									.columns = columns_of(STDOUT_FILENO) - 1}};

	printQuery(rows, &style, stdout, false, NULL);
}

/* Return the number of bytes at the start of a line that fit into so many columns. */
static int
bytes_within(const char *text, int columns)
{
	int length = 0;

	while (text[length] != '\0' && text[length] != '\n' &&
		   (columns -= abs(PQdsplen(text + length, utf8()))) >= 0)
		length += PQmblenBounded(text + length, utf8());
	return length;
}

/* Print a text, with lines broken at spaces. The first one begins with `lead`. */
static void
paragraph_print(const char *lead, const char *text)
{
	int indent = (int) strlen(lead);
	char *clean = text_clean(text);

	for (const char *rest = clean; *rest != '\0'; rest += strspn(rest, " \t\n"))
	{
		int fitting = bytes_within(rest, COLUMNS - 1 - indent);
		int length = fitting;

		while (length > 0 && strchr(" \n", rest[length]) == NULL)
			length--;
		if (length == 0)
			length = fitting;
		printf("%*s%.*s\n", indent, rest == clean ? lead : "", length, rest);
		rest += length;
	}
	free(clean);
}

void
findings_print(const PGresult *rows)
{
	for (int i = 0; i < PQntuples(rows); i++)
	{
		if (i > 0)
			putchar('\n');
		paragraph_print("", PQgetvalue(rows, i, 0));
		paragraph_print("  ", PQgetvalue(rows, i, 1));
		paragraph_print("  Hint: ", PQgetvalue(rows, i, 2));
		if (PQnfields(rows) > 3 && !PQgetisnull(rows, i, 3))
			printf("\n%s\n", text_clean(PQgetvalue(rows, i, 3)));
	}
}

void
progress_show(const char *text, double fraction)
{
	static time_t logged_at = 0;
	char *clean = text_clean(text);
	char bar[BAR_WIDTH + 4] = "";

	if (fraction >= 0)
	{
		snprintf(bar, sizeof(bar), "[%*s] ", BAR_WIDTH, "");
		memset(bar + 1, '#', (size_t) (Min(fraction, 1) * BAR_WIDTH));
	}
	if (isatty(STDERR_FILENO))
	{
		fprintf(stderr, "\r%s%.*s\033[K", bar,
				bytes_within(clean, columns_of(STDERR_FILENO) - 1 - (int) strlen(bar)), clean);
		shows_progress = true;
	}
	else if (time(NULL) - logged_at >= PROGRESS_LOG_S)
	{
		pg_log_info("%s%s", bar, clean);
		logged_at = time(NULL);
	}
	free(clean);
}

void
progress_clear(void)
{
	if (shows_progress)
		fputs("\r\033[K", stderr);
	shows_progress = false;
}

void
confirmation_require(const char *question)
{
	char answer[16] = "";

	if (options.yes || options.dry_run)
		return;
	fflush(stdout);
	fprintf(stderr, "%s (y/n) ", text_clean(question));
	if (fgets(answer, sizeof(answer), stdin) == NULL || !isatty(STDIN_FILENO))
		fputc('\n', stderr);
	answer[strcspn(answer, "\r\n")] = '\0';
	if (pg_strcasecmp(answer, "y") == 0 || pg_strcasecmp(answer, "yes") == 0)
		return;
	failure_status = EXIT_ACTION;
	fail("Answer \"y\", or use --yes.", "nothing was changed");
}
