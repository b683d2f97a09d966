# Completion of replp2p for bash. The commands and options are those that --help prints.
_replp2p()
{
	local word=$2 previous=$3 words=

	[ "$previous" != = ] || previous=${COMP_WORDS[COMP_CWORD - 2]}
	if [ "$COMP_CWORD" = 1 ]; then
		words="--help --version $("$1" --help | sed -n '/^Commands:/,/^$/s/^  \([a-z][a-z-]*\) .*/\1/p')"
	elif [ "$previous" = --role ]; then
		words='peer read_only relay'
	elif [ "$previous" = --copy ]; then
		words='everything differences'
	elif [[ $previous == --token-file || $previous == --tls-* || $previous == --save-displaced ]]; then
		compopt -o default
	elif [[ $word == -* ]]; then
		words="--help $("$1" "${COMP_WORDS[1]}" --help | sed -n 's/^  ... \(--[a-z-]*\).*/\1/p')"
	elif [ "${COMP_WORDS[1]}" = maintenance ]; then
		words='on off'
	elif [ "$previous" = config ]; then
		words='set reset'
	elif [ "${COMP_WORDS[1]}" = upgrade ]; then
		words='prepare finish'
	fi
	mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -F _replp2p replp2p
