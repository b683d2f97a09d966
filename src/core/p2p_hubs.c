/*
 * p2p_hubs.c
 *	  The keyword "hubs" of a dsn. The syntax is that of libpq's conninfo_parse().
 */
#include "p2p_hubs.h"

#include <string.h>

#define BLANKS " \t\n\r\f\v"
#define KEYWORD "hubs"

/* Copy the value at `at` without quotes and backslashes. Return its end, or NULL if it has none. */
static const char *
value_read(const char *at, char value[P2P_DSN_SIZE])
{
	bool is_quoted = *at == '\'';

	for (at += is_quoted; *at != '\0' && strchr(is_quoted ? "'" : BLANKS, *at) == NULL; at++)
	{
		at += at[0] == '\\' && at[1] != '\0';
		*value++ = *at;
	}
	*value = '\0';
	return is_quoted && *at == '\0' ? NULL : at + is_quoted;
}

bool
p2p_dsn_split(const char *dsn, P2pSplitDsn *split)
{
	char value[P2P_DSN_SIZE];
	const char *at = dsn;

	split->is_spoke = false;
	split->hubs[0] = split->conninfo[0] = '\0';
	if (strlen(dsn) >= P2P_DSN_SIZE)
		return false;
	while (*at != '\0')
	{
		const char *keyword = at + strspn(at, BLANKS);
		size_t length = strcspn(keyword, "=" BLANKS);
		const char *sign = keyword + length + strspn(keyword + length, BLANKS);
		/* a URI is a word without a value, or has its parameters in one */
		const char *end = *sign == '=' ? value_read(sign + 1 + strspn(sign + 1, BLANKS), value)
									   : keyword + length;

		if (end != NULL && *sign == '=' && length == strlen(KEYWORD) &&
			memcmp(keyword, KEYWORD, length) == 0)
		{
			split->is_spoke = true;
			memcpy(split->hubs, value, strlen(value) + 1);
			/* libpq takes no blank before a URI */
			at = at == dsn ? end + strspn(end, BLANKS) : end;
			continue;
		}
		end = end != NULL ? end : at + strlen(at);
		strncat(split->conninfo, at, (size_t) (end - at));
		at = end;
	}
	return true;
}
