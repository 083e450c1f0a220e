/** The light or dark theme. It follows the system until somebody chooses one, for all pages. */
const THEME = "theme";

export function restoreTheme(): void {
  const chosen = localStorage.getItem(THEME);
  if (chosen !== null) document.documentElement.dataset[THEME] = chosen;
}

export function changeTheme(): void {
  const { dataset } = document.documentElement;
  const isDark = matchMedia("(prefers-color-scheme: dark)").matches;
  const now = dataset[THEME] ?? (isDark ? "dark" : "light");
  dataset[THEME] = now === "dark" ? "light" : "dark";
  localStorage.setItem(THEME, dataset[THEME]);
}
