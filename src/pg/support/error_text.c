/*
 * error_text.c
 *	  Who may see the text of an error.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/timestamp.h"

#include "support/error_text.h"

/*
 * The classes of errors whose text names objects, settings and resources, but no values of rows. A
 * user's function may use them too, but does not by default.
 */
static const char *const classes_without_rows[] = {"08", "0A", "25", "28", "40", "42", "53",
												   "54", "55", "57", "58", "F0", "XX"};

bool
rp_error_quotes_rows(int sqlerrcode)
{
	const char *code = unpack_sql_state(sqlerrcode);

	for (size_t i = 0; i < lengthof(classes_without_rows); i++)
	{
		if (strncmp(code, classes_without_rows[i], 2) == 0)
			return false;
	}
	return true;
}

void
rp_error_hide_rows(char *text, bool quotes_rows)
{
	if (text[0] != '\0' && quotes_rows && !rp_user_may_see_error_rows())
		strcpy(text, RP_HIDDEN_ERROR);
}

bool
rp_user_may_see_error_rows(void)
{
	return has_privs_of_role(GetUserId(), ROLE_PG_READ_ALL_DATA);
}

void
rp_text_store(char *to, size_t size, const char *text)
{
	if (text == NULL)
		text = "";
	strlcpy(to, text, pg_mbcliplen(text, (int) strnlen(text, size), (int) size - 1) + 1);
}

void
rp_error_set(RpError *error, const char *message, const char *hint, bool quotes_rows)
{
	rp_text_store(error->message, sizeof(error->message), message);
	rp_text_store(error->hint, sizeof(error->hint), hint);
	error->quotes_rows = quotes_rows;
	error->at = GetCurrentTimestamp();
}

void
rp_error_hide(RpError *error)
{
	rp_error_hide_rows(error->message, error->quotes_rows);
	rp_error_hide_rows(error->hint, error->quotes_rows);
}
