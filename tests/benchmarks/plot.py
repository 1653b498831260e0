"""Draws the results of the `choices` benchmark."""

from matplotlib import rc_context
from matplotlib.figure import Figure


def save_plot(ratios_by_route, path):
    """Write an SVG file with a panel for each route to the database."""
    # An opaque background keeps the text readable on a dark page.
    figure = Figure(figsize=(9, 2.6), layout="constrained", facecolor="white")
    panels = figure.subplots(ncols=len(ratios_by_route), sharex=True, sharey=True)
    for axes, (route, ratios) in zip(panels, ratios_by_route.items(), strict=True):
        axes.set_title(f"Round trip: {route.lower()}", fontsize="medium")
        _draw_panel(axes, ratios)
    panels[0].invert_yaxis()
    panels[0].set_xlim(left=0)
    figure.supxlabel("Throughput for new messages, relative to no inbox: median and range", fontsize="medium")
    # Keep text as text, and make the file depend only on the figures.
    with rc_context({"svg.fonttype": "none", "svg.hashsalt": "throughput"}):
        figure.savefig(path, metadata={"Date": None})


def _draw_panel(axes, ratios):
    for title, ratio in ratios.items():
        label = title.replace("`", "")
        spread = [[ratio.median - ratio.low], [ratio.high - ratio.median]]
        axes.errorbar([ratio.median], [label], xerr=spread, fmt="o", markersize=4, capsize=3, color="steelblue")
        axes.annotate(
            f"{ratio.median:.2f}", (ratio.low, label), (-6, 0), textcoords="offset points", ha="right", va="center"
        )
    axes.axvline(1, color="gray", linestyle=":")
    axes.margins(y=0.12)
    axes.spines[["top", "right"]].set_visible(False)
